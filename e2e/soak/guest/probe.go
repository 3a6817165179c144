//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// probeInterval is the pause between a response to the probe and its next message.
const probeInterval = 10 * time.Millisecond

// A probe is the client that measures stalls. Its thread has real-time priority, and the processor time that the other
// clients and the operator's commands use during a wait is subtracted from that wait.
type probe struct {
	commands *os.File // cpu.stat of their control group

	mu        sync.Mutex // held during an exchange; guards what follows
	longest   time.Duration
	longestAt time.Time
	late      time.Duration // the most by which the kernel has delayed the probe's own thread
	err       error
}

func startProbe(d *dialer) (*probe, error) {
	batch, err := d.openAll("echo", 1)
	if err != nil {
		return nil, err
	}
	p := new(probe)
	if p.commands, err = os.Open(commandGroup + "/cpu.stat"); err != nil {
		return nil, err
	}
	go p.run(batch[0].(socket))
	return p, nil
}

func (p *probe) run(s socket) {
	err := schedule(unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 2})
	for late := time.Duration(0); ; {
		p.mu.Lock()
		if err == nil {
			var wait time.Duration
			wait, err = p.timeEcho(s)
			p.late = max(p.late, late)
			if wait > p.longest {
				p.longest, p.longestAt = wait, time.Now()
			}
		}
		p.err = err
		p.mu.Unlock()
		if err != nil {
			return
		}
		due := time.Now().Add(probeInterval)
		sleep(probeInterval)
		late = time.Since(due)
	}
}

// timeEcho returns how long the gateway takes to echo a message.
func (p *probe) timeEcho(s socket) (time.Duration, error) {
	loadBefore, began := p.loadCPU(), time.Now()
	if _, err := s.Write(message.request); err != nil {
		return 0, err
	}
	for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
		_, err = unix.Poll([]unix.PollFd{{Fd: int32(s), Events: unix.POLLIN}}, int(patience.Milliseconds()))
	}
	wait := time.Since(began) - (p.loadCPU() - loadBefore)
	n, err := receive([]client{s}, message.response)
	if n == 0 && err == nil {
		err = errors.New("disconnected")
	}
	return wait, err
}

// loadCPU returns the processor time that this process and the operator's commands have used.
func (p *probe) loadCPU() time.Duration {
	var text [64]byte
	n, _ := unix.Pread(int(p.commands.Fd()), text[:], 0)
	commands := time.Duration(numberIn(text[:max(n, 0)], "usage_usec")) * time.Microsecond
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t) // this clock always exists
	return time.Duration(t.Nano()) + commands
}

// hold runs fn while the probe sends nothing.
func (p *probe) hold(fn func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return fn()
}

// measure reports the longest stall during a step, and until the gateway is at rest after it.
func (p *probe) measure(g *gateway, name string, step func() error) error {
	p.mu.Lock()
	p.longest, p.late = 0, 0
	p.mu.Unlock()
	began := time.Now()
	if err := step(); err != nil {
		return err
	}
	g.settle()
	return p.hold(func() error {
		if p.err != nil {
			return fmt.Errorf("the probe: %w", p.err)
		}
		figure(name+".stall", p.longest.Seconds())
		figure(name+".at", p.longestAt.Sub(began).Seconds())
		figure(name+".late", p.late.Seconds())
		return nil
	})
}

// peakOf returns the highest value that read has, every 2 ms, while step runs.
func peakOf(read func() int, step func() error) (peak int, err error) {
	var done atomic.Bool
	var sampler sync.WaitGroup
	var scheduleErr error
	sampler.Go(func() {
		scheduleErr = schedule(unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 1})
		for !done.Load() {
			peak = max(peak, read())
			sleep(2 * time.Millisecond)
		}
	})
	err = step()
	done.Store(true)
	sampler.Wait()
	return peak, errors.Join(err, scheduleErr)
}
