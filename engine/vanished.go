//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"math"
	"time"
)

const (
	// vanishedInterval is the time between two searches for vanished clients.
	vanishedInterval = time.Second
	// transferBacklog is the number of undelivered bytes from which a conn counts as being in a transfer.
	transferBacklog = 64 << 10
)

// ResetVanished resets, from now until the engine stops, each accepted conn whose peer has answered no retransmission
// for about timeout. Closed gets [ErrSendTimeout]. A peer that only reads slowly still answers, and is left alone.
// So is one that falls silent in a transfer, which is worth waiting for if the outage is short.
//
// It is meant for a shutdown, since it polls every conn. It finds none where [Conn.Unanswered] cannot tell. Loop only.
func (l *Loop) ResetVanished(timeout time.Duration) {
	l.searchVanished(timeout, nil)
}

// searchVanished visits all conns, and schedules the next search. suspects has those that the previous search found
// unanswered, each with the time from which that counts. The time of a peer's latest packet would not do: an idle peer
// has been silent for long when it loses its first packet.
func (l *Loop) searchVanished(timeout time.Duration, suspects map[*Conn]time.Duration) {
	next := make(map[*Conn]time.Duration)
	l.WalkConns(func(c *Conn, _ Handler) {
		if !c.Accepted() {
			return
		}
		now, silence := l.engine.elapsed(), c.Unanswered()
		since, isSuspect := suspects[c]
		switch {
		case silence == 0:
		case !isSuspect && silence < timeout && c.Pending()+c.unacked() >= transferBacklog:
			next[c] = math.MaxInt64
		case !isSuspect:
			next[c] = now - min(silence, vanishedInterval)
		case min(silence, now-since) < timeout:
			next[c] = since
		default:
			c.fail(ErrSendTimeout)
		}
	}, func() {
		l.After(vanishedInterval, func() { l.searchVanished(timeout, next) })
	})
}
