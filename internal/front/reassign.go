package front

import (
	"github.com/kzfast/kzfast/internal/session"
)

// Reconfigure gives w the options of a new generation. The loops are parked meanwhile.
func (w *Worker) Reconfigure(o *Options) {
	o.fill()
	o.strays = w.options.strays
	w.options, w.name, w.AnswerTimeout = o, []byte(o.Server), o.HeadTimeout
	w.Emulation.DetachTimeout, w.Emulation.Logger = o.DetachTimeout, o.Logger
	for _, p := range w.phases {
		session.DropTally(w.Worker, &p.Route, session.WebSockets)
	}
	clear(w.phases)
	// Pooled visits and scratch memory would keep the old generation from being collected.
	w.visits.Clear()
	w.asking = subrequestScratch{}
	w.request, w.stream, w.res.delivery, w.upgrade = request{}, streamScratch{}, delivery{}, session.Upgrade{}
	w.target, w.continued = target{}, target{}
}

// Current returns the port that serves the next request of t: p, or its successor after a reload. It returns nil if the
// connection may not go on there.
func (p *Port) Current(t session.Transport) *Port {
	if !p.Retired.Load() {
		return p
	}
	return p.Successor(t)
}

// followReloads moves the connection to the current port before a request is served, and closes it if there is none. A
// request whose backend has answered already stays with the service that has asked.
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

// Reassign moves an open conversation to r, a route of the next generation. site is the service of r if that counts
// upgraded connections with its backends, or nil. Reassign reports false, and changes nothing, if the conversation cannot move yet.
func Reassign(c session.Conversation, r *Route, site session.ClaimHolder) bool {
	if !session.CanMove(c) {
		return false
	}
	user := session.WorkerOf(c).UserOf(c)
	switch c := c.(type) {
	case interface{ Reassign(*session.Route) }:
		c.Reassign(&r.Route)
	case *visit:
		c.reassign(r, site)
	case *upgradeRelay:
		session.Reassign(c, &r.Route)
		c.throttle(&c.near, session.Unframed, nil)
		c.watchSilence()
		if c.claim != nil && site != nil {
			site.MigrateClaim(c.claim)
		}
	case *relay:
		if c.asks() {
			return false
		}
		session.Reassign(c, &r.Route)
		c.throttle(&c.near, session.Unframed, nil)
		c.port = nil
	}
	session.Recount(c, user)
	return true
}

// reassign counts a request with r. The old site finishes it, but an upgraded connection needs nothing of the old
// generation any more.
func (v *visit) reassign(r *Route, site session.ClaimHolder) {
	session.Reassign(v, &r.Route)
	if !v.Tunnels() {
		return
	}
	v.throttle(upgradedClient{v.x}, session.Unframed, nil) // where its messages begin is known only to a throttle that it has had from the start
	v.watchSilence()
	if claim, ok := v.visitor.(session.Claim); ok && site != nil {
		site.MigrateClaim(claim)
	}
	v.route = r
	if p := v.x.port.Current(v.x.t); p != nil {
		v.x.port = p
	}
}
