package h2server

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
)

// The transport has one timer, which fires at the earliest of the moments that its streams and the
// connection itself wait for. It is not set anew when one of them is put off.

// after is the time in d, which the loop's clock, up to a tick late, does not reach before.
func (c *Conn) after(d time.Duration) time.Time { return c.w.loop.RunTime().Add(d + session.Tick) }

// wake has the timer fire at that time or before. It ignores the zero time.
func (c *Conn) wake(at time.Time) {
	if !at.IsZero() && (c.due.IsZero() || at.Before(c.due)) {
		c.due = at
		c.t.SetTimeout(max(at.Sub(c.w.loop.RunTime()), session.Tick))
	}
}

// rest waits for the next request, or leaves if that is to come over another connection.
func (c *Conn) rest() {
	if c.parting == gone && len(c.lingering) == 0 {
		c.end(nil)
		return
	}
	if c.idle.IsZero() {
		c.await(c.options.IdleTimeout)
	}
}

// await has the connection end if no request comes within d.
func (c *Conn) await(d time.Duration) {
	c.idle = c.after(d)
	c.wake(c.idle)
}

// Timeout implements [session.Handler].
func (c *Conn) Timeout() {
	c.w.currentConn = c
	defer c.settle()
	now := c.w.loop.RunTime()
	c.due = time.Time{}
	c.resetLingering(now)
	if past(c.idle, now) {
		c.goAway(c.last, http2.NoError)
		c.end(nil)
		return
	}
	if past(c.goodbye, now) {
		c.part()
	}
	c.startDeferred(now)
	for _, s := range c.streams {
		if past(s.timeoutAt, now) {
			s.timeoutAt = time.Time{}
			s.h.Timeout()
		}
		if past(s.sendDeadline, now) {
			s.sendTimedOut()
		}
	}
	c.wake(c.idle)
	c.wake(c.goodbye)
	for _, s := range c.streams {
		c.wake(s.timeoutAt)
		c.wake(s.sendDeadline)
	}
}

func past(at, now time.Time) bool { return !at.IsZero() && !at.After(now) }
