package httpproxy

import (
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A visitor is the connection as the request's client sees it.
type visitor struct{ *connection }

// Content implements [httpsite.Visitor], as the following methods do.
func (c visitor) Content(p []byte, whole bool) {
	if c.buffer != nil {
		c.collect(p, whole)
		return
	}
	c.send(p, whole)
}

func (c visitor) Drained() {
	if c.t != nil { // else it waits for a back end, or until it is found out where a redirect leads
		c.t.Resume()
	}
}

func (c visitor) Left() {
	if c.v != nil && c.isHTTP2() {
		c.finishRequest()
		return
	}
	c.v, c.visit = nil, nil
	c.closeSocket(session.Transport.Abort)
}

// Abandoned implements [httpsite.Visitor].
func (c visitor) Abandoned(session.Session) {
	if c.v != nil {
		c.h.o.Outcomes.GiveUp(c.dial, httpsite.OriginOf(c.v))
		c.dial = 0
	}
	if c.t == nil || c.v == nil || c.responding { // queued or answered
		return
	}
	c.logAttempt(nil)
	if c.requestSent || c.stalled {
		c.lease.Endpoint().Abandoned(c.waited())
	}
	c.abandon()
}

// OutlastsHalfClose implements [httpsite.Visitor], as the next methods do.
func (c visitor) OutlastsHalfClose() bool      { return false }
func (c visitor) Outcomes() *outcomes.Recorder { return c.h.o.Outcomes }
func (c visitor) HalfClosed()                  {}

// abandon records that nobody waits for the response. The lease may take the connection, to see when it comes.
func (c *connection) abandon() {
	if c.connected && c.lease.Abandon() && !c.isHTTP2() {
		c.lease.Linger(c.t, bytesOf(c.held))
		c.t, c.connected = nil, false
	}
}

// send passes on what the client sends.
func (c *connection) send(p []byte, whole bool) {
	c.sendContent(p, whole)
	switch {
	case c.responseDone && whole:
		c.finishRequest().End()
	case c.visit != nil && c.early == nil && c.t.Over():
		c.visit.Pause()
	}
}

func (c *connection) sendContent(p []byte, whole bool) {
	if len(p) > 0 {
		c.req.bodyAt = c.w.Loop.Now()
	}
	if c.trailers != nil {
		p = c.trailers.pass(p)
	}
	if c.early != nil {
		if c.early = buffers.Append(c.early, p); len(c.early.B) > maxEarly && !whole {
			c.visit.Pause()
		}
	} else if len(p) > 0 {
		c.t.Write(p)
	}
	if c.requestSent = whole; whole || len(p) > 0 {
		c.req.continueSent = c.req.continueSent || c.req.expectsContinue // who sends at once needs no 100 any more (RFC 9110 §10.1.1)
		c.req.expectsContinue = false
		c.armTimeout()
	}
}

// Divert implements [httpsite.Proxy].
func (c visitor) Divert(to httpsite.Visit) {
	c.v, c.visit, c.dechunk = to, to, true
	c.host, c.public, c.requestHead = nil, nil, nil // only the response head needs them
}

// ReadSize tells the transport how much a diverted response has room for.
func (c *connection) ReadSize(most int) int {
	if v, ok := c.v.(interface{ ReadSize(most int) int }); ok {
		return v.ReadSize(most)
	}
	return most
}

// PromiseSlot is that of the lease, for the stream of an absent client.
func (c visitor) PromiseSlot() bool { return c.lease.PromiseSlot() }
