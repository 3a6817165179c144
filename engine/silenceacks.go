//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "time"

// An ackState is what the kernel knows about the acknowledgments on a connection.
type ackState struct {
	established bool          // or half-closed, and the peer still owes data or an acknowledgment
	zeroWindow  bool          // the kernel's probes may be minutes apart
	hasUnsent   bool          // the kernel holds data that it has not sent yet
	inFlight    bool          // some data is unacknowledged
	overdue     bool          // repeated data or probes are unanswered
	age         time.Duration // of the latest packet from the peer
	resent      time.Duration // the age of our latest retransmission; 0 if none is outstanding

	pureAcks        uint32 // segments without data; 0 if the kernel does not count them
	acked, received uint64 // bytes
}

// Unanswered returns the time since the peer's latest packet if the kernel is retransmitting to it in vain, and otherwise
// 0. Only Linux can tell.
func (c *Conn) Unanswered() time.Duration {
	if c.fd < 0 {
		return 0
	}
	if s := sysAckState(int(c.fd)); s.overdue {
		return s.age
	}
	return 0
}

// An ackTracker compares the consecutive states of one conn.
type ackTracker struct {
	last ackState
	at   uint32 // the tick of last
}

// update reports whether the peer has acknowledged something since the last state, and whether it has sent new data.
func (t *ackTracker) update(s ackState, now uint32) (acknowledged, sent bool) {
	heard := s.age < time.Duration(now-t.at+1)*tick // not true of the peer's own keepalive probes
	acknowledged = s.acked != t.last.acked || heard && (s.pureAcks != t.last.pureAcks || s.pureAcks == 0)
	sent = s.received != t.last.received
	t.last, t.at = s, now
	return acknowledged, sent
}

// A suspicion lasts until the peer of a conn has shown that it receives our packets.
type suspicion struct {
	ackTracker
	began     uint32 // a tick
	wasSilent bool
	// resendingSince is the latest tick at which no retransmission was outstanding.
	resendingSince uint32

	hasBurst bool
	burstAt  uint32 // the tick at which new data was first seen
}

// isRefuted takes the next state of the conn. Data that outlasts one burst proves that our acknowledgments arrive.
func (u *suspicion) isRefuted(s ackState, now uint32) bool {
	acknowledged, sent := u.update(s, now)
	if sent && !u.hasBurst {
		u.hasBurst, u.burstAt = true, now
	}
	if s.resent == 0 {
		u.resendingSince = now
	}
	// If both sides retransmit in step, the peer's packets look like replies to the kernel.
	lasted := time.Duration(now-u.began) * tick
	u.wasSilent = u.wasSilent || s.isSilent() || s.resent >= silentAfter && s.resent < lasted-tick
	return acknowledged || sent && !u.isInBurst() || !s.established
}

// isInBurst reports whether it is too early to tell a burst from a recovery.
func (u *suspicion) isInBurst() bool {
	return u.hasBurst && time.Duration(u.at-u.burstAt)*tick < silentAfter
}

func (s ackState) isSilent() bool { return s.established && s.overdue && s.age >= silentAfter }

// awaitsAccept reports whether the server may have no socket for the conn yet. With a full listen queue, its kernel can
// complete the handshake and then drop the first bytes. The SYN counts as one acknowledged byte.
func (s ackState) awaitsAccept() bool { return s.inFlight && s.acked <= 1 && s.received == 0 }

// isTestable reports whether silence would show within seconds.
func (s ackState) isTestable() bool { return s.established && !s.zeroWindow }
