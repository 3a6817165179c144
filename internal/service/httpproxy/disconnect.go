package httpproxy

import (
	"cmp"
	"errors"
	"io"
	"os"

	"github.com/kzfast/kzfast/internal/h2client"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// This file has the ways in which a connection to a backend ends, and what becomes of its request then.

// ReadsToEnd has the transport deliver an early response even if the backend has closed without reading the request body.
func (c *connection) ReadsToEnd() {}

// EOF implements [session.Handler].
func (c *connection) EOF() {
	c.keepAlive = false
	switch {
	case c.v == nil:
		c.close()
	case c.responseDone, c.responding && c.body.Endless():
		c.endResponse()
	default:
		c.onDisconnect(io.EOF)
	}
}

// Closed implements [session.Handler].
func (c *connection) Closed(err error) {
	err = cmp.Or(err, io.EOF)
	c.onDisconnect(err)
}

// onDisconnect handles a connection that the backend has closed, or a failed dial.
func (c *connection) onDisconnect(err error) {
	c.keepAlive = false
	switch {
	case c.v == nil:
		c.close()
	case c.responseDone:
		c.finishRequest().End()
	case c.isRefusedAtOnce(err):
		c.resend(c.early.B, err)
	case !c.connected:
		c.onDialError(err)
	case c.unacked != nil && upstream.IsDropped(err):
		c.early, c.unacked = c.unacked, nil
		c.onDialError(err)
	case !c.responding && c.retry():
		c.close()
	case errors.Is(err, h2client.ErrPingTimeout):
		c.fail(err)
	case errors.Is(err, h2client.ErrTooManyPings):
		c.warnOfPings()
		c.abort(err)
	case c.throttled, !c.requestSent && !c.stalled && !c.req.expectsContinue: // servers give up on clients that are slow to read or send
		c.abort(err)
	case errors.Is(err, io.EOF):
		c.fail(io.ErrUnexpectedEOF)
	default:
		c.fail(err)
	}
}

// fail counts a failure of the backend and aborts the request.
func (c *connection) fail(err error) {
	switch e := c.lease.Endpoint(); {
	case c.isRejectedGRPC(err):
	case e != nil:
		e.Unanswered(err)
	default: // a redirect that has not been resolved
		c.backend.upstream.Unanswered(err)
	}
	c.abort(err)
}

// isRejectedGRPC reports whether the request is a gRPC call to which the backend has given no HTTP/1.1 response.
func (c *connection) isRejectedGRPC(err error) bool {
	return c.req.grpc && !c.backend.isGRPC && c.connected && !c.responding && !errors.Is(err, os.ErrDeadlineExceeded)
}

// truncationError is err as the cause of an incomplete response, for which no end of the connection is orderly.
func truncationError(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// abort ends the connection, and responds with an error or cuts the response under way.
func (c *connection) abort(err error) {
	c.logFailure(err)
	v, visit, isGRPC := c.v, c.visit, c.isRejectedGRPC(err)
	if c.stalled {
		visitor{c}.Left() // an orderly close would wait for the backend to read
	} else {
		c.close()
	}
	switch {
	case c.responding, visit == nil:
		session.BackendEnded(v, truncationError(err))
		v.Cut()
		return
	case isGRPC:
		c.h.rejectGRPC(visit.Reply(), c.backend)
	default:
		c.h.fail(visit, err)
	}
	visit.Answer()
}
