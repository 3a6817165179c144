package httpproxy

import (
	"cmp"
	"errors"
	"io"
	"os"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/h2client"
)

// This file handles the end of a backend connection, and decides whether its request is retried or fails.

// ReadsToEnd is a marker method that makes the transport deliver an early response, even if the backend has closed
// without reading the request body.
func (c *connection) ReadsToEnd() {}

// EOF implements [session.Handler].
func (c *connection) EOF() {
	c.keepAlive = false
	switch {
	case c.requester == nil:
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
	case c.requester == nil:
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
	case !c.responding && c.checkForDeath(err):
	case errors.Is(err, h2client.ErrPingTimeout):
		c.fail(err)
	case errors.Is(err, h2client.ErrTooManyPings):
		c.warnOfPings()
		c.abort(err)
	case c.throttled, !c.requestSent && !c.stalled && !c.req.expectsContinue: // Servers drop clients that read or send slowly, so the backend is not at fault.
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
		e.RecordNoResponse(err)
	default: // No endpoint is leased while a redirect is being resolved.
		c.backend.upstream.RecordNoResponse(err)
	}
	c.abort(err)
}

// isRejectedGRPC reports whether the request is a gRPC call that an HTTP/1.1 backend has dropped without a response.
func (c *connection) isRejectedGRPC(err error) bool {
	return c.req.grpc && !c.backend.isGRPC && c.connected && !c.responding && !errors.Is(err, os.ErrDeadlineExceeded)
}

// truncationError returns the error to log for an incomplete response. It turns nil and [io.EOF] into
// [io.ErrUnexpectedEOF].
func truncationError(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// abort closes the backend connection. The client gets an error response, or is cut off if its response has begun.
func (c *connection) abort(err error) {
	c.logFailure(err)
	v, rc, isGRPC := c.requester, c.rc, c.isRejectedGRPC(err)
	if c.stalled {
		requestHandler{c}.Disconnected() // Reset the connection, since a graceful close would wait for the backend to read.
	} else {
		c.close()
	}
	switch {
	case c.responding, rc == nil:
		session.BackendEnded(v, truncationError(err))
		v.Cut()
		return
	case isGRPC:
		c.h.rejectGRPC(rc.Reply(), c.backend)
	default:
		c.h.fail(rc, err)
	}
	rc.SendReply()
}
