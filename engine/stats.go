//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"slices"
	"sync/atomic"
	"time"
)

// Stats are sums over all loops since New, except for the gauges.
type Stats struct {
	Conns        int           // gauge: conns at present, connecting ones included
	ConnsPerLoop []int         // gauge: the same by loop
	Rings        int           // gauge: loops that send through io_uring
	Pending      int64         // gauge: bytes queued behind slow peers
	Lag          time.Duration // gauge: until the slowest loop answered, 100 ms when it did not

	Accepted      int64 // conns that listeners accepted
	Refused       int64 // clients turned away above Spare or for want of fds
	AcceptErrors  int64 // times that accept met EMFILE, ENFILE, ENOMEM and the like
	Dialed        int64 // Dial calls
	BytesIn       int64
	BytesOut      int64
	SlowConsumers int64 // conns reset by Limit or MaxPending
	SendTimeouts  int64 // peers cut by SendTimeout
	Panics        int64 // panics of handlers and posted functions
	Handshakes    int64 // TLS handshakes completed
	HandshakeErrs int64 // TLS handshakes failed
	RingSends     int64 // sends that went through io_uring
	ZeroCopyBytes int64 // those of BytesOut that sendfile or splice has sent

	Ports []PortStats // by listening address; the first is for all other conns
}

// counters are a loop's own, plain integers.
type counters struct {
	dialed, turns, slowConsumers, sendTimeouts, panics, handshakes, handshakeErrs, ringSends, rings, zeroCopyBytes int64
}

// A snapshot is what a loop had counted at some time.
type snapshot struct {
	counters
	ports []portCounters // those that were in use
}

// published is the last snapshot of a loop's counters.
type published struct {
	atomic.Pointer[snapshot]
}

func (l *Loop) publish(ports int) {
	if l.count.rings = 0; l.batch.ring != nil {
		l.count.rings = 1
	}
	l.published.Store(&snapshot{l.count, slices.Clone(l.ports[:ports])})
}

// statsPatience is how long Stats waits for all loops.
const statsPatience = 100 * time.Millisecond

// Stats asks every loop for its counters and sums them. A loop that does not answer
// within 100 ms, because a handler blocks it, is counted as it last was. Counters
// are not shared between loops, so that counting costs next to nothing.
func (e *Engine) Stats() Stats {
	ports := e.ports.stats()
	s := Stats{Lag: e.askLoops(len(ports), statsPatience), Conns: int(e.live.Load()), Pending: e.pending.Load(), ConnsPerLoop: make([]int, len(e.loop)), Ports: ports}
	for i, l := range e.loop {
		if n := l.published.Load(); n != nil {
			s.add(i, n)
		}
	}
	return s
}

// askLoops has every loop publish its counters, and returns how long that took, at most timeout.
func (e *Engine) askLoops(ports int, timeout time.Duration) time.Duration {
	began := time.Now()
	done := make(chan struct{}, len(e.loop))
	asked := 0
	for _, l := range e.loop {
		if l.Post(func() { l.publish(ports); done <- struct{}{} }) {
			asked++
		}
	}
	patience := time.NewTimer(timeout)
	defer patience.Stop()
	for range asked {
		select {
		case <-done:
		case <-patience.C:
			return timeout
		}
	}
	return time.Since(began)
}

// add adds what loop i has counted.
func (s *Stats) add(i int, n *snapshot) {
	for k := range min(len(s.Ports), len(n.ports)) {
		p := &n.ports[k]
		s.Ports[k].add(p)
		s.ConnsPerLoop[i] += int(p.conns)
		s.Accepted += p.accepted
		s.Refused += p.refused
		s.AcceptErrors += p.noFile + p.noMemory + p.other
		s.BytesIn += p.bytesIn
		s.BytesOut += p.bytesOut
	}
	s.Dialed += n.dialed
	s.SlowConsumers += n.slowConsumers
	s.SendTimeouts += n.sendTimeouts
	s.Panics += n.panics
	s.RingSends += n.ringSends
	s.Rings += int(n.rings)
	s.ZeroCopyBytes += n.zeroCopyBytes
	s.Handshakes += n.handshakes
	s.HandshakeErrs += n.handshakeErrs
}
