package front

import (
	"github.com/kzfast/kzfast/internal/session"
)

// Reconfigure applies the options of a reloaded configuration to w. All event loops must be paused during the call.
func (w *Worker) Reconfigure(o *Options) {
	o.setDefaults()
	o.strays = w.options.strays
	w.options, w.name, w.ResponseTimeout = o, []byte(o.Server), o.HeadTimeout
	w.Streams.DetachTimeout, w.Streams.Logger = o.DetachTimeout, o.Logger
	if w.extension != nil {
		w.extension.Reconfigure()
	}
	// Clear the pools and the scratch memory, which would keep the old configuration from being garbage collected.
	w.requestContexts.Clear()
	w.backendHandshakes.Clear()
	w.authRequest = subrequestScratch{}
	w.request, w.stream, w.res.delivery, w.opening = request{}, streamScratch{}, delivery{}, opening{}
	w.target, w.resumedTarget = target{}, target{}
}

// Current returns the port that serves the next request on connection t: p itself, or its replacement after a
// configuration reload. It returns nil if the connection has to be closed.
func (p *Port) Current(t session.Transport) *Port {
	if !p.Retired.Load() {
		return p
	}
	return p.Successor(t)
}

// followReloads moves the connection to the port of the current configuration, or closes it if there is none. A
// handshake that has already been forwarded to a backend stays with its old service.
func (x *exchange) followReloads() (open bool) {
	if x.handshake != nil {
		return true
	}
	p := x.port.Current(x.t)
	if p == nil {
		x.end()
		return false
	}
	x.port = p
	return true
}

// Reassign is called after a configuration reload, with the new route and service. An upgraded connection moves to
// them, while an ordinary request finishes under the old configuration.
func (rc *requestContext) Reassign(r *session.Route, holder session.ClaimHolder) {
	if !rc.IsUpgraded() {
		if holder != nil {
			holder.MigrateClaim(rc.handler)
		}
		return
	}
	// Pass Unframed, because a rate limiter that is added in mid-stream cannot find the message boundaries.
	rc.throttle(upgradedClient{rc.x}, session.Unframed, nil)
	rc.watchSilence()
	if claim := rc.claim(); claim != nil && holder != nil {
		holder.MigrateClaim(claim)
	}
	if next := rc.w.options.Current(r); next != nil {
		rc.route = next
	}
	if p := rc.x.port.Current(rc.x.t); p != nil {
		rc.x.port = p
	}
}

// Reassign is called after a configuration reload. It drops the relay's reference to the old port, and applies new
// traffic limits if the relay leads to a backend.
func (y *relay) Reassign(*session.Route, session.ClaimHolder) {
	y.throttle(&y.clientEnd, session.Unframed, nil)
	y.port = nil
}

// Reassign applies the traffic limits and the inactivity timeout of a reloaded configuration. The
// [session.ClaimHolder], if not nil, is the new service, which counts the backend connection from now on.
func (u *upgradeRelay) Reassign(_ *session.Route, holder session.ClaimHolder) {
	u.throttle(&u.clientEnd, session.Unframed, nil)
	u.watchSilence()
	if u.claim != nil && holder != nil {
		holder.MigrateClaim(u.claim)
	}
}
