package httpproxy

import (
	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A requestHandler adapts a backend connection to [loophttp.RequestHandler], and so receives the events of the client.
type requestHandler struct{ *connection }

// Body forwards or buffers the next bytes of the request body.
func (c requestHandler) Body(p []byte, whole bool) {
	if c.buffer != nil {
		c.bufferBody(p, whole)
		return
	}
	c.send(p, whole)
}

func (c requestHandler) Drained() {
	if c.t != nil { // t is nil while the request is queued, or a redirect is being resolved.
		c.t.Resume()
	}
}

func (c requestHandler) Disconnected() {
	if c.requester != nil && c.isHTTP2() {
		c.finishRequest()
		return
	}
	c.requester, c.rc = nil, nil
	c.closeSocket(session.Transport.Abort)
}

// Abandoned implements [loophttp.RequestHandler].
func (c requestHandler) Abandoned(session.Session) {
	if c.requester != nil {
		c.h.o.Outcomes.GiveUp(c.dial, loophttp.OriginOf(c.requester))
		c.dial = 0
	}
	if c.t == nil || c.requester == nil || c.responding { // The request is still queued, or already has a response.
		return
	}
	c.logAttempt(nil)
	if c.requestSent || c.stalled {
		c.lease.Endpoint().Abandoned(c.waited())
	}
	c.abandon()
}

// OutlastsHalfClose reports false: a client that has sent a FIN may be treated as disconnected.
func (c requestHandler) OutlastsHalfClose() bool      { return false }
func (c requestHandler) Outcomes() *outcomes.Recorder { return c.h.o.Outcomes }
func (c requestHandler) HalfClosed()                  {}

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
	c.sendBody(p, whole)
	switch {
	case c.responseDone && whole:
		c.finishRequest().End()
	case c.rc != nil && c.early == nil && c.t.Congested():
		c.rc.Pause()
	}
}

func (c *connection) sendBody(p []byte, whole bool) {
	if len(p) > 0 {
		c.req.bodyAt = c.w.Loop.Now()
	}
	if c.trailers != nil {
		p = c.trailers.filter(p)
	}
	if c.early != nil {
		if c.early = buffers.Append(c.early, p); len(c.early.B) > maxEarly && !whole {
			c.rc.Pause()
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

// Divert implements [loophttp.Proxy].
func (c requestHandler) Divert(to loophttp.RequestContext) {
	c.requester, c.rc, c.dechunk = to, to, true
	c.host, c.public, c.requestHead = nil, nil, nil // Only the response head needed these.
}

// ReadSize limits the next read from the backend to what the recipient of a diverted response can accept.
func (c *connection) ReadSize(most int) int {
	if v, ok := c.requester.(interface{ ReadSize(most int) int }); ok {
		return v.ReadSize(most)
	}
	return most
}

// PromiseSlot reports whether ending this request would unblock a client that waits at the backend's connection limit.
// It is called for a streamed response that is kept open although its own client has disconnected.
func (c requestHandler) PromiseSlot() bool { return c.lease.PromiseSlot() }
