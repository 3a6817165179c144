package front

import (
	"net"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file aborts requests whose response is incomplete. The client can always detect the truncation: by the
// Content-Length, by the missing last chunk, or otherwise by a TCP reset.

// Cut aborts an incomplete response and ends the connection. It uses a TCP reset if the client could not otherwise
// detect the truncation.
func (rc *requestContext) Cut() {
	if rc.deferEnd(callCut) {
		return
	}
	rc.flushEncoding()
	x, reset := rc.x, rc.framing == unframed
	x.rc = nil
	rc.EndedBy(session.Gateway, nil) // This has no effect if the handler has already recorded the backend as the cause.
	rc.logInterruption(session.ByFault)
	rc.recycle(session.ByFault)
	x.abort(reset)
}

// recordInterruption adds an aborted request to the history of closed sessions, and returns why it ended. Completed
// requests are not recorded there, because they would crowd out everything else.
func (rc *requestContext) recordInterruption(why session.End) session.Ending {
	rc.Ends(why)
	if !rc.IsListed() {
		return session.Ending{}
	}
	rc.recordCloseStatus()
	return rc.w.RecordEnd(rc, 0).Ending
}

// logInterruption records an incomplete response among the closed sessions and in the access log.
func (rc *requestContext) logInterruption(why session.End) {
	if ending := rc.recordInterruption(why); rc.x.record != nil {
		rc.x.record.Ending = ending
	}
	rc.logAccess()
}

// cancel tells the handler that the request is abandoned, and ends the client's connection with the response
// incomplete.
func (rc *requestContext) cancel(why session.End) {
	x, reset := rc.x, rc.framing == unframed
	x.cancelRequest(why)
	x.abort(reset)
}

// Close aborts the request. A proxied WebSocket gets a Close frame with code and reason, or is closed normally if one
// of its sides has already ended. Any other connection is reset.
func (rc *requestContext) Close(code wsproto.Code, reason string) {
	if rc.closeWebSocket(code, reason) {
		return
	}
	if rc.IsUpgraded() {
		rc.endUpgrade(net.ErrClosed)
	}
	x, reset := rc.x, !rc.client.Framed
	x.cancelRequest(session.ByServer)
	x.abort(reset)
}

// timeout handles the connection's timer. Before an upgrade, it fires when the request body or the response to a
// half-closed client has stalled, or when a paused client is due to be checked for a TCP reset.
func (rc *requestContext) timeout() {
	switch {
	case rc.IsUpgraded():
		rc.clientTimeout()
	case rc.paused && !rc.bodyDone:
		if !rc.CheckReset() {
			rc.restartBodyTimer()
		}
	case !rc.isHalfClosed():
		rc.x.refused(Late, nil, nil, nil)
		rc.cancel(session.ByIdling)
	case rc.Congested(): // The client is slow to read. Keep waiting, because the send timeout ends it if it has stalled.
		rc.restartHalfCloseTimer()
	default:
		rc.cancel(session.ByClient)
	}
}

// abort ends a connection whose response is incomplete. It resets the connection if reset is set, and otherwise closes
// it after the queued output.
func (x *exchange) abort(reset bool) {
	if !reset {
		x.end()
		return
	}
	x.setState(stateDone)
	x.in.release(x.w)
	x.t.Abort()
}

// setUnframed records whether the response body is delimited only by the connection's close. While it is, the socket is
// set to send a reset if the process dies, so that a truncated body does not look complete.
func (rc *requestContext) setUnframed(is bool) {
	if is == (rc.framing == unframed) {
		return
	}
	if reset := rc.w.options.ResetOnExit; reset != nil {
		reset(rc.x.t, is)
	}
	rc.framing = framedByHandler
	if is {
		rc.framing = unframed
	}
}
