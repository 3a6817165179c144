package front

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// An HTTP handler may end its request from inside a callback, while the caller still uses the request's state. Such an
// end is therefore deferred until the callback returns.

// A callState says whether a call into a request's handler is in progress, and how the handler has ended the request
// during it.
type callState uint8

const (
	callNone    callState = iota
	callActive            // The handler is running, and has not ended the request.
	callEnded             // The handler has completed a streamed response with End.
	callReplied           // The handler has submitted a complete response in one piece.
	callCut               // The handler has aborted the response with Cut.
)

// beginCall marks the start of a call into the request's handler. If the handler ends the request, that is deferred
// until endCall.
func (rc *requestContext) beginCall() {
	rc.call, rc.w.callingConn = callActive, rc.x.t
}

// deferEnd reports whether a call into the request's handler is in progress. If so, it records how the request ends,
// for endCall to carry out. Only the first end is recorded.
func (rc *requestContext) deferEnd(end callState) bool {
	if rc.call == callActive {
		rc.call = end
	}
	return rc.call != callNone
}

// endCall completes or aborts the response if the handler has asked for that since beginCall. It may free rc, so call
// it last.
func (rc *requestContext) endCall() {
	end := rc.call
	rc.call, rc.w.callingConn = callNone, nil
	switch end {
	case callEnded:
		rc.End()
	case callReplied:
		rc.SendReply()
	case callCut:
		rc.Cut()
	}
}

// abortInterruptedCall resets the connection of the client whose HTTP handler has panicked, since its request would
// otherwise hang. The engine resets only the connection that raised the event, which may be a backend's.
func (w *Worker) abortInterruptedCall() {
	if w.callingConn != nil {
		w.Loop.Post(w.callingConn.Abort)
	}
}

// proxy returns the request's handler if that is a [loophttp.Proxy], and otherwise nil.
func (rc *requestContext) proxy() loophttp.Proxy {
	p, _ := rc.handler.(loophttp.Proxy)
	return p
}

// claim returns the handle that counts this request at its backend, or nil if the handler does not count requests.
func (rc *requestContext) claim() session.Claim {
	c, _ := rc.handler.(session.Claim)
	return c
}
