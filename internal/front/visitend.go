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
func (v *visit) Cut() {
	if v.deferEnd(callCut) {
		return
	}
	v.flushEncoding()
	x, reset := v.x, v.framing == unframed
	x.visit = nil
	v.EndedBy(session.Gateway, nil) // This has no effect if the handler has already recorded the backend as the cause.
	v.logInterruption(session.ByFault)
	v.recycle(session.ByFault)
	x.abort(reset)
}

// recordInterruption adds an aborted request to the history of closed sessions, and returns why it ended. Completed
// requests are not recorded there, because they would crowd out everything else.
func (v *visit) recordInterruption(why session.End) session.Ending {
	v.Ends(why)
	if !v.IsListed() {
		return session.Ending{}
	}
	return v.w.RecordEnd(v, 0).Ending
}

// logInterruption records an incomplete response among the closed sessions and in the access log.
func (v *visit) logInterruption(why session.End) {
	if ending := v.recordInterruption(why); v.x.record != nil {
		v.x.record.Ending = ending
	}
	v.logAccess()
}

// cancel tells the handler that the request is abandoned, and ends the client's connection with the response incomplete.
func (v *visit) cancel(why session.End) {
	x, reset := v.x, v.framing == unframed
	x.abandonVisit(why)
	x.abort(reset)
}

// Close aborts the request. A proxied WebSocket gets a Close frame with code and reason, or is closed normally if one
// of its sides has already ended. Any other connection is reset.
func (v *visit) Close(code wsproto.Code, reason string) {
	if v.closeWebSocket(code, reason) {
		return
	}
	if v.Tunnels() {
		v.endUpgrade(net.ErrClosed)
	}
	x, reset := v.x, !v.client.Framed
	x.abandonVisit(session.ByServer)
	x.abort(reset)
}

// timeout handles the connection's timer. Before an upgrade, it fires when the request body or the response to a
// half-closed client has stalled, or when a paused client is due to be checked for a TCP reset.
func (v *visit) timeout() {
	switch {
	case v.Tunnels():
		v.clientTimeout()
	case v.paused && !v.bodyDone:
		if !v.CheckReset() {
			v.restartBodyTimer()
		}
	case !v.isHalfClosed():
		v.x.refused(Late, nil, nil, nil)
		v.cancel(session.ByIdling)
	case v.Over(): // The client is slow to read, and the send timeout bounds that wait.
		v.restartHalfCloseTimer()
	default:
		v.cancel(session.ByClient)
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
func (v *visit) setUnframed(is bool) {
	if is == (v.framing == unframed) {
		return
	}
	if reset := v.w.options.ResetOnExit; reset != nil {
		reset(v.x.t, is)
	}
	v.framing = framedBySite
	if is {
		v.framing = unframed
	}
}
