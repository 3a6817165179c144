package httpproxy

import (
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A visitor adapts a backend connection to [httpsite.Visitor], and so receives the events of the client.
type visitor struct{ *connection }

// Content forwards or buffers the next bytes of the request body.
func (c visitor) Content(p []byte, whole bool) {
	if c.buffer != nil {
		c.collect(p, whole)
		return
	}
	c.send(p, whole)
}

func (c visitor) Drained() {
	if c.t != nil { // t is nil while the request is queued, or a redirect is being resolved.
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
	if c.t == nil || c.v == nil || c.responding { // The request is still queued, or already has a response.
		return
	}
	c.logAttempt(nil)
	if c.requestSent || c.stalled {
		c.lease.Endpoint().Abandoned(c.waited())
	}
	c.abandon()
}

// OutlastsHalfClose reports false: a client that has sent a FIN may be treated as disconnected.
func (c visitor) OutlastsHalfClose() bool      { return false }
func (c visitor) Outcomes() *outcomes.Recorder { return c.h.o.Outcomes }
func (c visitor) HalfClosed()                  {}

// abandon records that the client no longer waits for the response. The lease may take over the connection, to see
// whether the backend still responds.
func (c *connection) abandon() {
	if c.connected && c.lease.Admission().Abandon() && !c.isHTTP2() {
		c.lease.Admission().Linger(c.t, bytesOf(c.held))
		c.t, c.connected = nil, false
	}
}

// send forwards the next bytes of the request body, and pauses the client if the backend's send queue is full. whole
// marks the end of the body.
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
		c.req.continueSent = c.req.continueSent || c.req.expectsContinue // A client that has begun its body needs no 100 Continue (RFC 9110 §10.1.1).
		c.req.expectsContinue = false
		c.armTimeout()
	}
}

// Divert implements [httpsite.Proxy].
func (c visitor) Divert(to httpsite.Visit) {
	c.v, c.visit, c.dechunk = to, to, true
	c.host, c.public, c.requestHead = nil, nil, nil // Only the response head needed these.
}

// ReadSize limits the next read from the backend to what the recipient of a diverted response can accept.
func (c *connection) ReadSize(most int) int {
	if v, ok := c.v.(interface{ ReadSize(most int) int }); ok {
		return v.ReadSize(most)
	}
	return most
}

// PromiseSlot reports whether ending this request would unblock a client that waits at the backend's connection limit.
// It is used for streams whose own clients are disconnected.
func (c visitor) PromiseSlot() bool { return c.lease.PromiseSlot() }
