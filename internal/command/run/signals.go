package run

import (
	"os"
	"os/signal"
	"runtime/pprof"
	"sync/atomic"
	"syscall"

	"github.com/kzfast/kzfast/internal/logs"
)

// signals are those of a running gateway.
type signals struct {
	stop, reload, others chan os.Signal
	ended                chan struct{}
}

// watchSignals takes the signals of a running gateway until end is called. An output whose
// reader has gone ends nothing.
func watchSignals(log *logs.Log) *signals {
	s := &signals{make(chan os.Signal, 4), make(chan os.Signal, 1), make(chan os.Signal, 4), make(chan struct{})}
	s.resume()
	signal.Ignore(syscall.SIGPIPE)
	go attend(s.others, log, s.ended)
	return s
}

// pause prepares for the new process, which does not hear signals at once. It fails
// if one has come that ends the gateway; those that come later end the process as it is, and its
// clients return by themselves. The others may be missed: the new process opens its log files, and
// looks whether its configuration has changed.
func (s *signals) pause() error {
	signal.Ignore(syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1)
	signal.Stop(s.stop)
	if len(s.stop) > 0 {
		return errStopping
	}
	return nil
}

// askForReload acts as SIGHUP does.
func (s *signals) askForReload() {
	select {
	case s.reload <- syscall.SIGHUP:
	default: // one waits already
	}
}

// resume takes signals again.
func (s *signals) resume() {
	signal.Notify(s.stop, syscall.SIGTERM, syscall.SIGINT)
	signal.Notify(s.reload, syscall.SIGHUP)
	signal.Notify(s.others, syscall.SIGQUIT, syscall.SIGUSR1)
}

func (s *signals) end() {
	signal.Stop(s.stop)
	signal.Stop(s.reload)
	signal.Stop(s.others)
	close(s.others)
	<-s.ended
}

// attend answers signals that end nothing.
func attend(signals <-chan os.Signal, all *logs.Log, ended chan<- struct{}) {
	defer close(ended)
	log := all.Logger()
	var dumping atomic.Bool
	for s := range signals {
		switch {
		case s == syscall.SIGUSR1:
			if err := all.Reopen(); err != nil {
				log.Warn("log files not reopened", "signal", "SIGUSR1", "err", err)
			} else {
				log.Info("log files reopened", "signal", "SIGUSR1")
			}
		case dumping.CompareAndSwap(false, true):
			log.Info("goroutine dump begun", "signal", "SIGQUIT")
			go dumpGoroutines(&dumping)
		}
	}
}

// dumpGoroutines writes every goroutine's stack to the standard error. Nobody
// waits for it: an output that stalls holds it until the process ends.
func dumpGoroutines(dumping *atomic.Bool) {
	defer dumping.Store(false)
	pprof.Lookup("goroutine").WriteTo(os.Stderr, 2)
}
