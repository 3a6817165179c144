//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// A server is silent when its kernel acknowledges nothing: its host is gone, or packets to it are dropped. A process that
// is slow or frozen is not silent.
//
// A loop samples one conn to each server once a second, and has the kernel send keepalive probes on that sentinel while
// it is quiet. If the sentinel falls silent, all conns to the server become suspects and are probed too. Each ends only
// for its own silence, since one address may stand for several hosts.
//
// A server that receives nothing may still send: one burst of new data, and then retransmissions. The kernel counts those
// as signs of life, so the samples compare its counters instead.

const (
	// silentAfter is how long an acknowledgment must be missing before the server is reported.
	silentAfter = 2 * time.Second
	sampleTicks = uint32(time.Second / tick)
	// stalledAfter is how long a sentinel may get nothing but retransmissions. It allows for one lost probe.
	stalledAfter = 2500 * time.Millisecond
	// pruneEvery so many samples, a watch forgets its closed conns even if nothing else has happened.
	pruneEvery = 64
)

// A SilencePolicy decides what happens to conns whose server is silent. Its methods are called on the loops.
type SilencePolicy interface {
	// Watches reports whether the conns that were dialed to addr are to be watched.
	Watches(addr netip.AddrPort) bool
	// OnSilence is called once a second on each loop that has a silent conn to addr. Established conns end with ETIMEDOUT
	// after timeout, unless that is 0. If the server is replaced, dials and [Retriable] conns end at once.
	OnSilence(addr netip.AddrPort) (timeout time.Duration, replaced bool)
}

// Retriable is implemented by the handlers of dialed conns that can go to another server without loss.
type Retriable interface {
	// CanRetry reports whether that is so at present.
	CanRetry() bool
}

// A serverWatch has the conns of one loop to one address.
type serverWatch struct {
	loop     *Loop
	addr     netip.AddrPort
	conns    []watchedConn // the oldest first, including some that have ended
	sentinel *Conn
	acks     ackTracker // of the sentinel
	progress uint32     // the tick at which that last showed any
	samples  int
	alerted  bool // the silence of the sentinel has made suspects of the others
	needed   bool // a sweep: there are new conns or suspects
}

type watchedConn struct {
	*Conn
	since     uint32     // the tick from which an acknowledgment is awaited
	suspicion *suspicion // nil unless it is a suspect
}

// A silenceSweep is one pass over the conns of a watch.
type silenceSweep struct {
	*serverWatch
	next, kept int
	alert      bool // all conns become suspects

	reported, replaced bool
	timeout            time.Duration
}

// watchServer watches c, which is connected or connecting to addr.
func (l *Loop) watchServer(c *Conn, addr netip.AddrPort) {
	if !reportsAcks || l.engine.opts.Silence == nil || c.fd < 0 || !addr.IsValid() || PipeName(addr) != "" {
		return
	}
	w := l.servers[addr]
	if w == nil {
		w = &serverWatch{loop: l, addr: addr}
		l.servers[addr] = w
		w.schedule()
	}
	w.conns, w.needed = append(w.conns, watchedConn{Conn: c, since: l.engine.now()}), true
}

// watchAdopted watches a conn from another loop or process, if it was dialed.
func (l *Loop) watchAdopted(c *Conn) {
	if c.port() == 0 && c.fd >= 0 {
		l.watchServer(c, sysPeer(int(c.fd)))
	}
}

// schedule aligns the samples of all watches, so that they share one wake-up.
func (w *serverWatch) schedule() {
	w.loop.afterTicks(sampleTicks-w.loop.engine.now()%sampleTicks, w.sample)
}

func (w *serverWatch) isOpen(c *Conn) bool {
	return c != nil && c.Loop() == w.loop && c.flags&(flagDead|flagClosing) == 0
}

func (w *serverWatch) sample() {
	if w.samples++; w.samples == 1 && !w.loop.engine.opts.Silence.Watches(w.addr) {
		delete(w.loop.servers, w.addr)
		return
	}
	var state ackState
	if w.isOpen(w.sentinel) {
		if state = sysAckState(int(w.sentinel.fd)); !state.isTestable() {
			w.stopProbing(w.sentinel)
		}
	}
	if !state.isTestable() {
		w.sentinel = nil
	}
	silent := w.isStalled(state) || state.isSilent()
	alert := silent && !w.alerted
	w.alerted = silent
	if !alert && !w.needed && w.sentinel != nil && w.samples%pruneEvery != 0 {
		w.schedule()
		return
	}
	w.needed = false
	(&silenceSweep{serverWatch: w, alert: alert}).step()
}

// isStalled takes the next state of the sentinel.
func (w *serverWatch) isStalled(state ackState) bool {
	now := w.loop.engine.now()
	if acknowledged, sent := w.acks.update(state, now); acknowledged || sent || w.sentinel == nil {
		w.progress = now
	}
	return time.Duration(now-w.progress)*tick >= stalledAfter
}

func (w *serverWatch) stopProbing(c *Conn) {
	_ = setKeepAlive(int(c.fd), &w.loop.engine.opts) // at worst the probes go on
}

// step does one turn's share of the sweep, and posts itself for the rest.
func (s *silenceSweep) step() {
	for n := s.loop.Budget(); s.next < len(s.conns); s.next++ {
		if n--; n < 0 {
			s.loop.Post(s.step)
			return
		}
		if c := s.conns[s.next]; s.isOpen(c.Conn) {
			s.check(&c)
			s.conns[s.kept] = c
			s.kept++
		}
	}
	if s.kept == 0 {
		delete(s.loop.servers, s.addr)
		return
	}
	if s.conns = slices.Delete(s.conns, s.kept, len(s.conns)); s.kept < cap(s.conns)/4 {
		s.conns = slices.Clone(s.conns)
	}
	s.schedule()
}

func (s *silenceSweep) check(c *watchedConn) {
	if c.flags&flagConnecting != 0 {
		s.checkDial(c)
		return
	}
	now := s.loop.engine.now()
	if s.sentinel == nil {
		if state := sysAckState(int(c.fd)); state.isTestable() {
			s.sentinel, s.acks, s.progress = c.Conn, ackTracker{state, now}, now
			sysProbeOften(int(c.fd))
		}
	}
	if s.alert && c.suspicion == nil {
		state := sysAckState(int(c.fd))
		c.suspicion, c.since = &suspicion{ackTracker: ackTracker{state, now}, began: now}, now-uint32(min(state.age, silentAfter)/tick)
		sysProbeOften(int(c.fd))
	}
	if c.suspicion != nil {
		s.checkSuspect(c)
	}
}

func (s *silenceSweep) checkDial(c *watchedConn) {
	s.needed = true
	if s.waited(c) < silentAfter {
		return
	}
	if s.report(); s.replaced {
		c.fail(fmt.Errorf("%w: %s after %v", ErrDialTimeout, s.addr, s.waited(c)))
	}
}

func (s *silenceSweep) checkSuspect(c *watchedConn) {
	state := sysAckState(int(c.fd))
	if c.suspicion.isRefuted(state, s.loop.engine.now()) {
		if c.suspicion = nil; c.Conn != s.sentinel {
			s.stopProbing(c.Conn)
		}
		return
	}
	s.needed = true
	if !c.suspicion.wasSilent || c.suspicion.isInBurst() {
		return
	}
	s.report()
	h, isRetriable := c.topHandler().(Retriable)
	switch {
	case c.flags&flagPaused != 0: // a slow client has yet to get what the kernel has received
	case s.timeout > 0 && s.waited(c) >= s.timeout, s.replaced && isRetriable && h.CanRetry():
		c.fail(syscall.ETIMEDOUT)
	}
}

func (s *silenceSweep) waited(c *watchedConn) time.Duration {
	return time.Duration(s.loop.engine.now()-c.since) * tick
}

// report asks the policy, once in a sweep.
func (s *silenceSweep) report() {
	if !s.reported {
		s.reported = true
		s.timeout, s.replaced = s.loop.engine.opts.Silence.OnSilence(s.addr)
	}
}
