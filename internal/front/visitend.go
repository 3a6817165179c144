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
	v.EndedBy(session.Gateway, nil) // unless the site has named its backend
	v.logInterruption(session.ByFault)
	v.recycle(session.ByFault)
	x.abort(reset)
}

// recordInterruption lists the visit among the closed sessions. Complete responses are not listed: they would crowd out
// all else.
func (v *visit) recordInterruption(why session.End) session.Ending {
	if v.Ends(why); !v.IsListed() {
		return session.Ending{}
	}
	return v.w.RecordEnd(v, 0).Ending
}

// logInterruption also writes the line of the access log.
func (v *visit) logInterruption(why session.End) {
	if ending := v.recordInterruption(why); v.x.record != nil {
		v.x.record.Ending = ending
	}
	v.logAccess()
}

// cancel is Cut for a visit whose site has yet to be told.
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
	case v.Over(): // the site waits for the client, which the send timeout bounds
		v.limitSilence()
	default:
		v.cancel(session.ByClient)
	}
}

// abort ends a connection whose response is incomplete, by a reset or behind what is queued.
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
	if v.framing = framedBySite; is {
		v.framing = unframed
	}
}
