package load

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/bench/proc"
)

// A run with Options.Total makes the server do the same work every time, however busy the machine is. It has an exact
// number of operations, and the server takes turns with its backend and its clients, so that each poll finds the same events.

const (
	// rest precedes the operations. It outlasts kzfast's busy spell and its storm of TLS handshakes.
	rest = 300 * time.Millisecond
	// glance is the shortest interval at which the generator checks whether a process sleeps.
	glance = time.Millisecond
)

// A lockstep is the progress of such a run.
type lockstep struct {
	start time.Time
	count *int64 // of operations
	first int64  // count at the start
}

// total calls play, which makes Options.Total operations and counts them in *count.
func (g *generator) total(count *int64, play func(n int64) error) error {
	if err := g.sleep(rest); err != nil {
		return err
	}
	before, stopped := *count, []int{g.o.Backend}
	if !g.o.Calm {
		stopped = append(stopped, g.pids...)
	}
	g.lockstep = &lockstep{start: time.Now(), count: count, first: before}
	err := proc.Signal(stopped, unix.SIGSTOP)
	if err == nil {
		err = play(int64(g.o.Total))
	}
	if err = errors.Join(err, proc.Signal(stopped, unix.SIGCONT)); err != nil {
		return err
	}
	g.pace()
	g.result.Elapsed = time.Since(g.lockstep.start)
	if g.result.Messages = *count - before; g.result.Messages != int64(g.o.Total) {
		return fmt.Errorf("%d operations succeeded, want %d", g.result.Messages, g.o.Total)
	}
	return awaitSleep(append(stopped, g.pids...)) // the server closes the last connections
}

// pace spreads the operations over Options.Spread.
func (g *generator) pace() {
	l := g.lockstep
	time.Sleep(g.o.Spread*time.Duration(*l.count-l.first)/time.Duration(g.o.Total) - time.Since(l.start))
}

// takeTurns lets the server run until it sleeps, and then the backend.
func (g *generator) takeTurns() error {
	backend := []int{g.o.Backend}
	if g.o.Calm { // there is one event at a time anyway, and a signal would add a wake-up to the server's work
		g.pace()
		return errors.Join(awaitCalm(g.pids), proc.Signal(backend, unix.SIGCONT), awaitCalm(append(backend, g.pids...)), proc.Signal(backend, unix.SIGSTOP))
	}
	err := errors.Join(proc.Signal(g.pids, unix.SIGCONT), awaitSleep(g.pids))
	g.pace() // while the server's timers run
	return errors.Join(err, proc.Signal(g.pids, unix.SIGSTOP), proc.Signal(backend, unix.SIGCONT), awaitSleep(backend), proc.Signal(backend, unix.SIGSTOP))
}

// awaitCalm waits until the processes have slept for longer than they have worked.
func awaitCalm(pids []int) error {
	start := time.Now()
	err := awaitSleep(pids)
	time.Sleep(time.Since(start) - glance)
	return err
}

func awaitSleep(pids []int) error {
	for start := time.Now(); time.Since(start) < stall; {
		time.Sleep(max(glance, time.Since(start)/4))
		if !proc.Running(pids) {
			return nil
		}
	}
	return fmt.Errorf("processes %v have not slept for %v", pids, stall)
}

func (u *churner) total(n int64) error {
	u.budget = n
	if err := u.start(u.g.o.Conns); err != nil {
		return err
	}
	return u.g.until(string(u.g.o.Mode), u.progress, func() bool { return u.active == 0 })
}

func (e *echoer) total(n int64) error {
	e.limit, e.more = e.sent+n, true
	e.begin(0)
	return e.drain()
}

func (b *browsers) total(n int64) error {
	b.begin(b.sent + n)
	return b.drain()
}

func (f *fan) total(n int64, appendMessage func([]byte, uint32, uint32) []byte) (err error) {
	for err == nil && f.count < n {
		_, err = f.round(time.Time{}, appendMessage)
	}
	return err
}
