//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"time"

	"github.com/panjf2000/gnet/v2/pkg/socket"
)

// verifyWithin is the time in which the kernel finds out for [Conn.Verify] whether the
// peer is still there.
const verifyWithin = 2 * time.Second

// Verify makes the kernel check now whether the peer still answers. If it does not,
// c ends within a few seconds; otherwise nothing happens, even if the peer is not reading.
func (c *Conn) Verify() {
	if c.fd < 0 {
		return
	}
	_ = socket.SetKeepAlive(int(c.fd), true, 1, 1, int(verifyWithin/time.Second))
	wasIdle := c.unacked() == 0
	if wasIdle { // a stall timeout would end the connection at the first lost probe
		_ = setStallTimeout(int(c.fd), 0)
	} else {
		c.limitStall(2 * verifyWithin)
	}
	l := c.Loop()
	l.After(2*verifyWithin, func() {
		switch {
		case c.Loop() != l || c.flags&flagDead != 0:
		case unanswered(int(c.fd)): // somebody has asked again
			c.Verify()
		case wasIdle && c.unacked() > 0: // it was written to since, which ends the probes
			c.Verify()
		default:
			_ = setConnOptions(int(c.fd), &l.engine.opts)
		}
	})
}

// limitStall shortens the stall timeout for the time that is left. Linux applies that timeout to a closed window too,
// so it is lifted while the peer answers the window probes, before it can expire. One unanswered probe means nothing: a
// peer's kernel limits the rate of those answers.
func (c *Conn) limitStall(left time.Duration) {
	const interval = verifyWithin / 2
	l, fd, stall := c.Loop(), int(c.fd), verifyWithin
	if state := sysAckState(fd); state.zeroWindow && !state.overdue {
		stall = max(l.engine.opts.StallTimeout, 0)
	}
	_ = setStallTimeout(fd, int(stall/time.Millisecond))
	if left > interval {
		l.After(interval, func() {
			if c.Loop() == l && c.flags&flagDead == 0 {
				c.limitStall(left - interval)
			}
		})
	}
}
