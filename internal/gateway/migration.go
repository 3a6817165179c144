package gateway

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/session"
)

// A retiredRoute describes a route that a reload has replaced, with the rules under which its clients were admitted.
type retiredRoute struct {
	route  keptRoute
	realms map[string]*keptRealm
}

// A migration moves the conversations of retired routes to the services of one generation, and closes those that its
// configuration does not admit. No connection changes its loop or its backend.
type migration struct {
	g       *Gateway
	serving atomic.Bool // the loops run with g, or have done so

	mu         sync.Mutex // serializes the creation of successors, which loops do on first use
	realms     map[string]*keptRealm
	successors sync.Map // maps a *retiredRoute to its *successor
}

const (
	// migrateInterval is how often a conversation that is waiting for a backend is asked again to move.
	migrateInterval = 250 * time.Millisecond
	// withdrawnGrace is how long a request has to finish if its client is not admitted any more.
	withdrawnGrace = time.Second
)

// prepare compares the users of all realms, so that no loop has to.
func (m *migration) prepare(before map[string]*keptRealm) {
	m.realms = realmsOf(m.g.cfg)
	for name, was := range before {
		was.equal(m.realms[name]) // caches its result
	}
}

// successorOf returns where the conversations of a retired route go on, and nil for any other route.
func (m *migration) successorOf(r *session.Route) *successor {
	retired, _ := r.Retired()
	t, ok := retired.(*retiredRoute)
	if !ok {
		return nil
	}
	s, known := m.successors.Load(t)
	if !known {
		m.mu.Lock()
		defer m.mu.Unlock()
		s, _ = m.successors.LoadOrStore(t, m.g.services.successorOf(&t.route, t.realms, m.realms))
	}
	return s.(*successor)
}

// currentRoute returns the route of the current generation that has replaced r, or nil.
func (m *migration) currentRoute(r *front.Route) *front.Route {
	if s := m.g.current.Load().migration.successorOf(&r.Route); s != nil {
		return s.route
	}
	return nil
}

// run calls move for all conversations and requests, a few in each turn of a loop, and returns how many it closes, by reason.
func (m *migration) run() map[string]int {
	g := m.g
	_ = session.WalkAll(context.Background(), g.traffic.Sessions, func(w *session.Worker, c session.Conversation) bool {
		m.move(w, c)
		return true
	}) // the loops stop only after the reload
	var all []*successor
	for _, s := range m.successors.Range {
		all = append(all, s.(*successor))
	}
	m.closeUntrusted()
	closed := make(map[string]int)
	countEndings(g.log, all, closed)
	return closed
}

// move reassigns c to its new route or closes it, if its present route is retired. It tries again later if c is connecting to
// a backend. It runs on the loop of w.
func (m *migration) move(w *session.Worker, c session.Conversation) {
	s := m.successorOf(w.RouteOf(c))
	if s == nil {
		return
	}
	if about, open := w.About(c); !open || about.Closing {
		return
	}
	why := &serviceGone
	if s.route != nil {
		why = cmp.Or(certificateCloseReason(c, m.g.listeners), networkCloseReason(c, s.route.Options.Clients), closeReason(w, c, s.review, s.continues))
	}
	switch {
	case why != nil:
		s.countClosed(why)
		m.end(w, c, s.route, why)
	case !front.Reassign(c, s.route, s.site):
		w.Loop.After(migrateInterval, ifOpen(w, c, func() { m.g.current.Load().migration.move(w, c) }))
	}
}

// closeReason returns why a conversation cannot go on with the successor of its route, or nil. v is the review of that route;
// continues says whether its service takes over conversations. A reload and its dry run both decide by it.
func closeReason(w *session.Worker, c session.Conversation, v *review, continues bool) *farewell {
	switch {
	case session.IsRequest(c):
		return v.ofRequest(front.UserOf(w, c), session.OriginOf(c))
	case v == nil && !continues:
		return &notContinued
	case v == nil:
		return nil
	}
	k := &session.Kept{User: front.UserOf(w, c), Origin: session.OriginOf(c)}
	if !v.sameType() { // which only works between two messages
		if whole, _ := w.Keep(c, session.Inspection{}); whole != nil {
			k.Paused, k.What = whole.Paused, whole.What
		}
	}
	return v.of(k)
}

// networkCloseReason returns nil unless limits, which may be nil, deny the network of the client of c.
func networkCloseReason(c session.Conversation, limits *clientlimit.Limits) *farewell {
	if limits != nil && limits.Denies(c.RemoteAddr().Addr()) != clientlimit.None {
		return &addressDenied
	}
	return nil
}

// certificateCloseReason returns nil unless the client of c has shown a certificate that ls do not trust.
func certificateCloseReason(c session.Conversation, ls *accept.Listeners) *farewell {
	if !ls.VerifiesClients() {
		return nil
	}
	if t := front.ConnectionOf(c); t != nil && !ls.Trusts(t) {
		return &certificateWithdrawn
	}
	return nil
}

// end closes c, which would have gone on with the route next. A request gets some time to finish.
func (m *migration) end(w *session.Worker, c session.Conversation, next *front.Route, why *farewell) {
	if why.isAboutAccess() {
		withdraw(c, &next.Route, why)
		return
	}
	closeNow := ifOpen(w, c, func() { c.Close(why.code, why.reason) })
	if session.IsInFrame(c) {
		session.CloseAfterFrame(c, why.code)
	} else if !session.IsRequest(c) {
		closeNow()
		return
	}
	w.Loop.After(max(m.g.cfg.Gateway.DrainTimeout, withdrawnGrace), closeNow)
}

// withdraw ends a conversation whose client the route r does not admit.
func withdraw(c session.Conversation, r *session.Route, why *farewell) {
	end := session.ByLogin
	if why == &addressDenied { // which has a report of its own
		end = session.ByServer
		r.Options.Limited(c.RemoteAddr(), r.Options.Clients.Denies(c.RemoteAddr().Addr()), session.Disconnected)
	}
	front.Withdraw(c, end, why.code, why.reason, withdrawnGrace)
}

// reviewRestored ends the conversations of w that an upgrade has brought and that their connection disqualifies, which
// no snapshot shows. It runs before any of them has had a turn.
func (m *migration) reviewRestored(w *front.Worker) {
	for c := range w.All() {
		r := w.RouteOf(c)
		if r.Options.Clients == nil && !m.g.listeners.VerifiesClients() {
			continue
		}
		why := cmp.Or(certificateCloseReason(c, m.g.listeners), networkCloseReason(c, r.Options.Clients))
		if about, open := w.About(c); why != nil && open && !about.Closing {
			countAt(r, why)
			withdraw(c, r, why)
		}
	}
}

// onTrustChanged follows a truststore whose file has changed without a reload.
func (m *migration) onTrustChanged() {
	if m.serving.Load() && m.g.current.Load() == m.g {
		m.closeUntrusted()
	}
}

// closeUntrusted ends the conversations of clients whose certificate has lost its authority, and after their grace
// every other connection with such a certificate: idle ones, HTTP/2 and tunnels. It does not wait.
func (m *migration) closeUntrusted() {
	ls := m.g.listeners
	if !ls.VerifiesClients() {
		return
	}
	for i, w := range ls.Workers {
		revoke := func(c session.Conversation) bool {
			if about, open := w.About(c); open && !about.Closing && certificateCloseReason(c, ls) != nil {
				withdraw(c, about.Route, &certificateWithdrawn)
			}
			return true
		}
		abort := func() { m.g.current.Load().listeners.AbortUntrusted(ls.Engine.Loop(i)) }
		w.Loop.Post(func() { w.Walk(revoke, func() { w.Loop.After(withdrawnGrace+closeGrace, abort) }) })
	}
}
