package httpproxy

import (
	"errors"
	"fmt"
	"net/url"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/h2client"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// The transport of a connection to a gRPC backend is an [h2client.Conn], which translates between HTTP/1.1 and HTTP/2.
// This file has what HTTP/1.1 cannot express: a call that ends without its connection, and one that is known to be
// unprocessed.

// maxRefusals limits how often a gRPC call is retried after a backend has refused it.
const maxRefusals = 3

func isGRPCBackend(connect *url.URL) bool {
	return connect.Scheme == "grpc" || connect.Scheme == "grpcs"
}

// open makes t the transport of c, and returns its handler.
func (c *connection) open(t session.Transport) (h session.Handler) {
	if !c.backend.isGRPC {
		c.t = t
		return c
	}
	c.t, h = h2client.Open(t, c, h2client.Options{
		Loop: c.w.Loop, Scratch: &c.pool.http2, Secure: c.backend.Connect.Scheme == "grpcs", Timeout: c.h.o.ConnectTimeout,
		PingInterval: c.h.o.PingInterval, PingTimeout: c.h.o.PingTimeout,
	})
	return h
}

// isHTTP2 reports whether c is connected to a gRPC backend.
func (c *connection) isHTTP2() bool {
	_, ok := c.t.(*h2client.Conn)
	return ok && c.connected
}

// isCall reports whether the request is a gRPC call to a gRPC backend.
func (c *connection) isCall() bool { return c.req.grpc && c.backend.isGRPC }

// endRequest reports whether the connection can carry another request. Over HTTP/2, it also cancels the current stream
// if that is still open.
func (c *connection) endRequest() (isReusable bool) {
	t, ok := c.t.(*h2client.Conn)
	if !ok {
		return c.keepAlive && c.requestSent
	}
	c.idleTimeout, c.announced = c.h.o.KeepAliveTimeout, true // An HTTP/2 server announces its close with GOAWAY.
	return t.EndCall() && !c.h.o.NoKeepAlive
}

// A resetError is the code with which a backend has reset a stream.
type resetError http2.Code

func (e resetError) Error() string {
	return fmt.Sprintf("it reset the stream (HTTP/2 error code %d)", uint32(e))
}

// StreamReset implements [h2client.Handler]. A reset concerns one call, and says nothing about the backend's health.
func (c *connection) StreamReset(code http2.Code) {
	err, h, rc, responding := resetError(code), c.h, c.rc, c.responding
	c.logFailure(err)
	v := c.finishRequest()
	if client, ok := v.(interface{ ResetStream(code uint32) bool }); ok && client.ResetStream(uint32(code)) || responding || rc == nil {
		session.BackendEnded(v, err)
		v.Cut()
		return
	}
	h.fail(rc, err)
	rc.SendReply()
}

// Refused implements [h2client.Handler]. If the call cannot be sent again, its client is told that it may retry.
func (c *connection) Refused(request []byte) {
	if request == nil || c.req.refusals == maxRefusals {
		c.StreamReset(http2.RefusedStream)
		return
	}
	c.resend(request, resetError(http2.RefusedStream))
}

// isRefusedAtOnce reports whether the backend sent GOAWAY at the start of a new connection, and the call can be
// retried. Servers that limit the age of connections do this, so it does not count as a failure yet.
func (c *connection) isRefusedAtOnce(err error) bool {
	return errors.Is(err, h2client.ErrGoAway) && !c.connected && c.req.refusals < maxRefusals
}

// resend sends a refused call to another endpoint if there is one, and on a new connection, since the idle ones of a
// backend that shuts down would refuse it too.
func (c *connection) resend(request []byte, refusal error) {
	c.req.refusals++
	c.logAttempt(refusal)
	early, avoid := buffers.Clone(request), c.lease.Endpoint()
	if c.lease.IsSticky() {
		avoid = nil
	}
	c.release()
	c.socket, c.stalled, c.early = socket{}, false, early
	c.attempt().Continue(c.lease.AcquireAvoiding(avoid))
}

// warnOfPings logs that a gRPC backend has rejected our keepalive pings as too frequent. This is a configuration error,
// and does not count against the backend's health.
func (c *connection) warnOfPings() {
	if c.h.logs.First("pings", c.w.Loop.Now()) {
		c.h.o.Logger.Warn("backend ended a call with too_many_pings", "backend", c.backend.upstream.Summary().URI,
			"remedy", "raise kz:grpc.ping.interval, or permit more keepalive pings in the server")
	}
}
