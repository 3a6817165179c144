package front

import (
	"net"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file has the ways in which a visit ends before its response is complete. The client can always tell: a response
// with a length or with chunks lacks its end, and one that ends with the connection ends in a reset.

// Cut implements [httpsite.Visit].
func (v *visit) Cut() {
	if v.deferEnd(callCut) {
		return
	}
	v.flushEncoding()
	x, reset := v.x, v.framing == unframed
	x.visit = nil
	v.EndedBy(session.Gateway, nil) // This has no effect if the site has already recorded the backend as the cause.
	v.logInterruption(session.ByFault)
	v.recycle(session.ByFault)
	x.abort(reset)
}

// recordInterruption lists the visit among the closed sessions. Complete responses are not listed: they would crowd out
// all else.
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

// cancel tells the site that the request is abandoned, and ends the client's connection with the response incomplete.
func (v *visit) cancel(why session.End) {
	x, reset := v.x, v.framing == unframed
	x.abandonVisit(why)
	x.abort(reset)
}

// Close implements [session.Session]. A WebSocket gets the code; anything else is reset.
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

// timeout handles the connection's timer. Before an upgrade it means that the request body has stalled, or the response
// to a half-closed client, unless the client is paused: see [visit.bodyTimeout].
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
	x.releaseHeld()
	x.t.Abort()
}

// setUnframed notes whether an orderly close would pass for the end of the response. While it would, the socket is set
// to reset the connection even if the process dies.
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
