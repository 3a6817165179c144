package gateway

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// A retiredRoute describes a route that a reload has replaced, with the rules under which its clients were admitted.
type retiredRoute struct {
	route  keptRoute
	realms map[string]*keptRealm
	all    []keptRoute // of its generation
}

// retiredRoutes describes the routes of a generation to the next one.
func retiredRoutes(all []keptRoute, realms map[string]*keptRealm) (list []*retiredRoute) {
	for _, r := range all {
		list = append(list, &retiredRoute{r, realms, all})
	}
	return list
}

// A migration moves the conversations of retired routes to the services of one generation, and closes those that its
// configuration does not admit. No connection changes its loop or its backend.
type migration struct {
	g       *Gateway
	serving atomic.Bool // the loops run with g, or have done so

	mu         sync.Mutex // serializes the creation of successors, which loops do on first use
	realms     map[string]*keptRealm
	successors sync.Map // maps a *retiredRoute or a detour to its *successor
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
	return m.successorOfRetired(t)
}

func (m *migration) successorOfRetired(t *retiredRoute) *successor {
	return m.successorBy(t, func() *successor { return m.g.services.successorOf(t, m.realms) })
}

// successorBy returns the successor with that key, and creates it on first use.
func (m *migration) successorBy(key any, create func() *successor) *successor {
	s, known := m.successors.Load(key)
	if !known {
		m.mu.Lock()
		defer m.mu.Unlock()
		s, _ = m.successors.LoadOrStore(key, create())
	}
	return s.(*successor)
}

// usedSuccessors lists the successors that have been created.
func (m *migration) usedSuccessors() (all []*successor) {
	for _, s := range m.successors.Range {
		all = append(all, s.(*successor))
	}
	return all
}

// currentRoute returns the route of the current generation that is r or has replaced it, or nil.
func (m *migration) currentRoute(r *session.Route) *front.Route {
	g := m.g.current.Load()
	if s := g.migration.successorOf(r); s != nil {
		return s.route
	}
	return g.refusals.RouteOf(r)
}

// run calls move for all conversations and requests, a few in each turn of a loop, and returns how many it closes, by reason.
func (m *migration) run() map[string]int {
	g := m.g
	_ = session.WalkAll(context.Background(), g.traffic.Sessions, func(w *session.Worker, c session.Session) bool {
		m.move(w, c)
		return true
	}) // the loops stop only after the reload
	m.closeUntrusted()
	closed := make(map[string]int)
	countEndings(g.log, m.usedSuccessors(), closed)
	return closed
}

// move reassigns c to its new route or closes it, if its present route is retired. It tries again later if c is connecting to
// a backend. It runs on the loop of w.
func (m *migration) move(w *session.Worker, c session.Session) {
	s := m.successorOf(c.Route())
	if s == nil {
		return
	}
	about, open := w.About(c)
	isBridge := c.Kind() == session.KindBridge || c.Kind() == session.KindResumable
	if !open || about.Fenced && !isBridge {
		return
	}
	switch by, why := m.judge(w, c, s); {
	case about.Closing:
		if why != nil && (why.isAboutAccess() || why == &serviceGone && !isBridge) { // its bytes pass for as long as it ignores the Close frame
			session.Revoke(c, session.ByLogin, why.code, why.reason)
		}
	case why != nil:
		by.countClosed(why)
		m.end(w, c, by.route, why)
	case !session.Reassign(c, &s.route.Route, s.site):
		w.Loop.After(migrateInterval, ifOpen(w, c, func() { m.g.current.Load().migration.move(w, c) }))
	}
}

// end closes c because of the route next, which is nil if its service is removed. A request gets some time to finish.
func (m *migration) end(w *session.Worker, c session.Session, next *front.Route, why *closeCause) {
	closeNow := ifOpen(w, c, func() {
		session.CutStream(c, why.code, why.reason)
		c.Close(why.code, why.reason)
	})
	switch {
	case why.isAboutAccess():
		m.withdraw(c, &next.Route, why)
		return
	case websocket.IsInFrame(c):
		c.Drain(why.code)
	case why == &serviceGone && !m.outlivesService(c):
		session.Revoke(c, session.ByServer, why.code, why.reason)
		return
	case !session.IsRequest(c):
		closeNow()
		return
	}
	w.Loop.After(max(m.g.cfg.Gateway.DrainTimeout, withdrawnGrace), closeNow)
}

// outlivesService reports whether c is a request that may finish although its service is removed. One that no backend has
// yet may only if the configuration still has a route for it.
func (m *migration) outlivesService(c session.Session) bool {
	if c.Kind() != session.KindRequest {
		return false
	}
	found, _ := m.reassess().RoutesOf(c, nil)
	return found != nil || !c.IsWaiting()
}

// withdraw ends a conversation whose client the route r does not admit.
func (m *migration) withdraw(c session.Session, r *session.Route, why *closeCause) {
	end := session.ByLogin
	if why == &addressDenied { // which has a report of its own
		end = session.ByServer
		client := m.reassess().AddressOf(c)
		r.Options.Limited(client, r.Options.Clients.Denies(client.Addr()), session.Disconnected)
	}
	front.RevokeWithGrace(c, end, why.code, why.reason, withdrawnGrace)
}

// reviewRestored ends the conversations of w that an upgrade has brought and that their connection or their target
// disqualifies, which [successor.assignRoute] cannot see. It runs before any of them has had a turn.
func (m *migration) reviewRestored(w *front.Worker, routes []*successor) {
	successors := make(map[*session.Route]*successor)
	for _, s := range routes {
		if s.route != nil {
			successors[&s.route.Route] = s
		}
	}
	for c := range w.All() {
		s := successors[w.RouteOf(c)]
		if about, open := w.About(c); s == nil || !open || about.Fenced {
			continue
		}
		by, why := s, m.connectionCloseReason(c, &s.route.Route)
		if why == nil {
			by, why = m.judgeTarget(w.Worker, c, s)
		}
		if why != nil {
			by.countClosed(why)
			m.withdraw(c, &by.route.Route, why)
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
		revoke := func(c session.Session) bool {
			if about, open := w.About(c); open && !about.Fenced && certificateCloseReason(c, ls) != nil {
				m.withdraw(c, about.Route, &certificateWithdrawn)
			}
			return true
		}
		abort := func() { m.g.current.Load().listeners.AbortUntrusted(ls.Engine.Loop(i)) }
		w.Loop.Post(func() { w.Walk(revoke, func() { w.Loop.After(withdrawnGrace+closeGrace, abort) }) })
	}
}
