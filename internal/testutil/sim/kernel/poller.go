//go:build linux

package kernel

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// The results of a poller, as package internal/poll expects them.
const (
	pollReady = iota
	pollClosing
	pollTimeout
)

// A poller takes the place of Go's network poller for one descriptor. Like that, it is edge-triggered.
type poller struct {
	clock       *clock
	file        *fileState
	closing     bool
	read, write pollSide
}

type pollSide struct {
	ready    bool
	deadline time.Duration // 0 is none
	waiting  bool
	signal   signal
	timeout  timer
}

func (p *Process) newPoller(fd int) (*poller, unix.Errno) {
	f := p.fds[fd].file
	switch f.(type) {
	case nil, *realFile, *textFile:
		return nil, unix.EPERM // as epoll says of a regular file
	}
	w := &poller{clock: &p.Host.network.clock, file: f.state()}
	w.file.watch(w)
	w.notify(f.poll())
	return w, 0
}

func (p *poller) notify(events uint32) {
	const failed = unix.EPOLLHUP | unix.EPOLLERR
	if events&(unix.EPOLLIN|unix.EPOLLRDHUP|failed) != 0 {
		p.read.ready = true
		p.read.wake()
	}
	if events&(unix.EPOLLOUT|failed) != 0 {
		p.write.ready = true
		p.write.wake()
	}
}

func (*poller) fileClosed() {}

func (s *pollSide) wake() {
	if s.waiting {
		s.signal.wake()
	}
}

func (p *poller) side(mode int) *pollSide {
	if mode == 'r' {
		return &p.read
	}
	return &p.write
}

func (p *poller) check(s *pollSide) int {
	switch {
	case p.closing:
		return pollClosing
	case s.deadline != 0 && s.deadline <= p.clock.now():
		return pollTimeout
	}
	return pollReady
}

// Reset prepares for a read ('r') or a write ('w').
func (p *poller) Reset(mode int) int {
	s := p.side(mode)
	result := p.check(s)
	if result == pollReady {
		s.ready = false
	}
	return result
}

// Wait blocks until the file may be ready.
func (p *poller) Wait(mode int) int {
	s := p.side(mode)
	if s.signal == nil {
		s.signal = make(signal, 1)
		s.timeout.fire = s.wake
	}
	if s.ready {
		runtime.Gosched() // nothing else would interrupt an event loop that always has work
	}
	for {
		if result := p.check(s); result != pollReady {
			return result
		}
		if s.ready {
			s.ready = false
			return pollReady
		}
		if s.deadline != 0 {
			p.clock.set(&s.timeout, s.deadline-p.clock.now())
		}
		s.waiting = true
		<-s.signal
		s.waiting = false
		p.clock.stop(&s.timeout)
	}
}

// SetDeadline sets the deadline for 'r', 'w' or their sum. It is none if nanoseconds is 0, and has passed if that is negative.
func (p *poller) SetDeadline(nanoseconds int64, mode int) {
	const longest = 100 * 365 * 24 * time.Hour // against an overflow
	var deadline time.Duration
	if nanoseconds != 0 {
		deadline = p.clock.now() + min(max(time.Duration(nanoseconds), 0), longest)
	}
	for _, one := range [...]int{'r', 'w'} {
		if s := p.side(one); mode == one || mode == 'r'+'w' {
			s.deadline = deadline
			s.wake()
		}
	}
}

// Unblock ends all waits, because the descriptor is about to close.
func (p *poller) Unblock() {
	p.closing = true
	p.read.wake()
	p.write.wake()
}

// Close stops watching the file.
func (p *poller) Close() { p.file.unwatch(p) }
