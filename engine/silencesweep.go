//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// A silenceSweep is one pass over the conns of a watch.
type silenceSweep struct {
	*serverWatch
	next, kept int
	alert      bool          // all conns become suspects
	silentFor  time.Duration // of the server, on all loops

	reported, replaced bool
	timeout            time.Duration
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
		s.end()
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
			s.setSentinel(c.Conn, state)
		}
	}
	if s.alert && c.suspicion == nil {
		state := sysAckState(int(c.fd))
		c.since = now - uint32(min(state.age, silentAfter)/tick)
		c.suspicion = &suspicion{ackTracker: ackTracker{state, now}, began: now, resendingSince: c.since}
		sysProbeOften(int(c.fd))
	}
	if c.suspicion != nil {
		s.checkSuspect(c)
	}
}

// checkDial leaves a dial to its timeout while the server acknowledges on another conn: its listen queue is full.
func (s *silenceSweep) checkDial(c *watchedConn) {
	s.needed = true
	if min(s.waited(c), s.silentFor) < silentAfter {
		return
	}
	if s.report(); s.replaced {
		c.fail(fmt.Errorf("%w: %s after %v", ErrDialTimeout, s.addr, s.waited(c)))
	}
}

func (s *silenceSweep) checkSuspect(c *watchedConn) {
	state := sysAckState(int(c.fd))
	if c.suspicion.isRefuted(state, s.loop.engine.now()) {
		s.clearSuspect(c, state)
		return
	}
	s.needed = true
	isSilent := c.suspicion.wasSilent && !c.suspicion.isInBurst()
	isStalled := s.alerted && c.Conn == s.sentinel // enough to start the tests, which then delay nothing
	if !isSilent && !isStalled || state.awaitsAccept() && s.silentFor < stalledAfter {
		return
	}
	if s.report(); c.flags&flagPaused != 0 { // a slow client has yet to get what the kernel has received
		return
	}
	if s.needsControl(c) {
		s.control = s.loop.dialControl(c.Conn, s.addr)
	}
	if h, isRetriable := c.topHandler().(Retriable); isSilent && (s.replaced && isRetriable && h.CanRetry() || s.isLost(c, state)) {
		c.fail(syscall.ETIMEDOUT)
	}
}

// clearSuspect has a conn that works take over from a silent sentinel, which cannot tell whether the server is alive.
func (s *silenceSweep) clearSuspect(c *watchedConn, state ackState) {
	c.suspicion = nil
	if state.established {
		s.noteAck(state)
	}
	switch {
	case c.Conn == s.sentinel:
	case s.alerted && state.isTestable():
		s.setSentinel(c.Conn, state) // the previous one is still probed, as a suspect
		s.alerted = false
	default:
		s.stopProbing(c.Conn)
	}
}

// needsControl reports whether c is about to reach the timeout, and no control connection has tested its silence
// lately.
func (s *silenceSweep) needsControl(c *watchedConn) bool {
	switch k := s.control; {
	case s.timeout == 0, s.waited(c) < s.timeout-controlTime, k.isOpen():
		return false
	default:
		return k == nil || ticksSince(k.began, s.loop.engine.now()) > min(s.waited(c), max(s.timeout, controlTime))
	}
}

// isLost reports whether a silent conn has reached the timeout, and no other explanation is left. Data that a connected
// peer leaves unacknowledged needs no further proof.
func (s *silenceSweep) isLost(c *watchedConn, state ackState) bool {
	now := s.loop.engine.now()
	return s.timeout > 0 && s.waited(c) >= s.timeout &&
		(!state.awaitsAccept() && ticksSince(c.suspicion.resendingSince, now) >= s.timeout || s.control.confirms(state, now))
}

func (s *silenceSweep) waited(c *watchedConn) time.Duration {
	return ticksSince(c.since, s.loop.engine.now())
}

// report asks the policy, once in a sweep.
func (s *silenceSweep) report() {
	if !s.reported {
		s.reported = true
		s.timeout, s.replaced = s.loop.engine.opts.Silence.OnSilence(s.addr)
	}
}
