//go:build linux

package main

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// The goroutines of killed simulated processes are never freed, so a worker is replaced when it reaches one of these limits.
const (
	maxWorkerScenarios = 300
	maxWorkerRSS       = 700 << 20
)

const (
	exitTimeout    = 30 * time.Second // for a worker to write its stacks or its profile
	maxOutputBytes = 4 << 20          // of a failed worker, in the timeline
)

var errInterrupted = errors.New("interrupted")

// A runner runs one scenario at a time in a worker, which it starts and replaces as needed.
type runner struct {
	timeout  time.Duration
	profiles *profiles
	worker   *worker // nil if none runs
}

// A worker is the parent's end of a subprocess.
type worker struct {
	cmd                      *exec.Cmd
	dir                      string   // its TMPDIR, which a crash would otherwise leave behind
	output                   *os.File // its standard output and error during the current scenario
	scenarioPipe, resultPipe *os.File
	scenarios                *gob.Encoder
	results                  *gob.Decoder
	served                   int
}

func (sim *simulation) newRunner() *runner {
	return &runner{timeout: sim.timeout, profiles: sim.profiles}
}

// run returns the result of s. The death of the worker, or its silence until the timeout, is a finding and not an error.
func (r *runner) run(ctx context.Context, s scenario.Scenario) (res result, err error) {
	if r.worker == nil {
		if r.worker, err = startWorker(r.profiles.file != ""); err != nil {
			return res, fmt.Errorf("worker: %w", err)
		}
	}
	w := r.worker
	stop := context.AfterFunc(ctx, func() { w.signal(syscall.SIGKILL) })
	res, err = w.exchange(s, r.timeout)
	if !stop() {
		r.close()
		return result{}, errInterrupted
	}
	if err != nil {
		res = result{Outcome: w.diagnose(err, r.timeout)}
	}
	if err != nil || w.served >= maxWorkerScenarios || res.PeakRSS >= maxWorkerRSS {
		r.close()
	}
	return res, nil
}

// close ends the worker. The next scenario gets a fresh one.
func (r *runner) close() {
	if w := r.worker; w != nil {
		r.worker = nil
		w.wait()
		if w.cmd.ProcessState.Success() {
			r.profiles.add(w.profileFile())
		}
		w.release()
	}
}

func startWorker(profile bool) (w *worker, err error) {
	w = &worker{}
	if err := w.start(profile); err != nil {
		w.release()
		return nil, err
	}
	return w, nil
}

func (w *worker) start(profile bool) (err error) {
	if w.dir, err = os.MkdirTemp("", "simulate"); err != nil {
		return err
	}
	if w.output, err = os.OpenFile(filepath.Join(w.dir, "output"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600); err != nil {
		return err
	}
	var scenarios, results *os.File
	if scenarios, w.scenarioPipe, err = os.Pipe(); err != nil {
		return err
	}
	defer scenarios.Close()
	if w.resultPipe, results, err = os.Pipe(); err != nil {
		return err
	}
	defer results.Close()
	w.scenarios, w.results = gob.NewEncoder(w.scenarioPipe), gob.NewDecoder(w.resultPipe)

	w.cmd = exec.Command("/proc/self/exe") // still this binary after a new build has replaced the file
	w.cmd.Args = []string{os.Args[0]}
	w.cmd.Env = []string{workerVariable + "=1", "GOMAXPROCS=1", "TMPDIR=" + w.dir} // GODEBUG and the like would change the outcome
	if profile {
		w.cmd.Env = append(w.cmd.Env, profileVariable+"="+w.profileFile())
	}
	w.cmd.Stdout, w.cmd.Stderr = w.output, w.output
	w.cmd.ExtraFiles = []*os.File{scenarios, results}
	// In a process group of its own, a worker does not get the terminal's Ctrl-C, which would look like a crash.
	w.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return w.cmd.Start()
}

func (w *worker) exchange(s scenario.Scenario, timeout time.Duration) (res result, err error) {
	w.served++
	if err := errors.Join(w.output.Truncate(0), w.resultPipe.SetReadDeadline(time.Now().Add(timeout)), w.scenarios.Encode(s)); err != nil {
		return res, err
	}
	err = w.results.Decode(&res)
	return res, err
}

// diagnose ends a worker that has not answered, and returns a finding with the worker's output as the timeline.
func (w *worker) diagnose(err error, timeout time.Duration) (o scenario.Outcome) {
	hung := errors.Is(err, os.ErrDeadlineExceeded)
	if hung {
		w.signal(syscall.SIGQUIT)
	}
	w.wait()
	output, _ := io.ReadAll(io.NewSectionReader(w.output, 0, maxOutputBytes))
	o.Timeline = strings.Split(strings.TrimSpace(string(output)), "\n")
	if hung {
		o.Failf("hang", "the scenario did not end within %v of real time", timeout)
	} else {
		o.Failf("crash", "the worker ended with %v in its scenario number %d%s", w.cmd.ProcessState, w.served, crashMessage(o.Timeline))
	}
	return o
}

func crashMessage(output []string) string {
	for _, line := range output {
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
			return ": " + line
		}
	}
	return ""
}

// wait asks the worker to exit, and kills it if it does not.
func (w *worker) wait() {
	if w.cmd.ProcessState != nil {
		return
	}
	w.scenarioPipe.Close()
	timer := time.AfterFunc(exitTimeout, func() { w.signal(syscall.SIGKILL) })
	defer timer.Stop()
	_ = w.cmd.Wait() // ProcessState has the status
}

func (w *worker) signal(s syscall.Signal) {
	_ = w.cmd.Process.Signal(s) // fails only if the worker has exited
}

func (w *worker) release() {
	w.scenarioPipe.Close()
	w.resultPipe.Close()
	w.output.Close()
	os.RemoveAll(w.dir)
}

func (w *worker) profileFile() string { return filepath.Join(w.dir, "cpu.pprof") }
