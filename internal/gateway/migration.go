package gateway

import (
	"context"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
)

// A retiredRoute says under which rules its clients were admitted.
type retiredRoute struct {
	route  keptRoute
	realms map[string]*keptRealm
}

// A migration brings the conversations of retired routes to the services of one generation, or ends those that its
// configuration withdraws.
type migration struct {
	g *Gateway

	mu         sync.Mutex // held to make a successor; loops take it for that only
	realms     map[string]*keptRealm
	successors sync.Map // of *successor, by *retiredRoute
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
		was.equal(m.realms[name])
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

// run visits all conversations and requests, and returns how many it ends, by reason.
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
	closed := make(map[string]int)
	countEndings(g.log, all, closed)
	return closed
}

// move brings c to its new route, if its present one is retired. It runs on the loop of w.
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
		why = verdictOn(w, c, s.review, s.continues)
	}
	switch {
	case why != nil:
		s.count(why)
		m.end(w, c, why)
	case !front.Reassign(c, s.route, s.site):
		w.Loop.After(migrateInterval, ifOpen(w, c, func() { m.g.current.Load().migration.move(w, c) }))
	}
}

// verdictOn returns why a conversation cannot go on with the successor of its route, or nil. v is the review of that route;
// continues says whether its service takes over conversations. A reload and its dry run both decide by it.
func verdictOn(w *session.Worker, c session.Conversation, v *review, continues bool) *farewell {
	switch {
	case session.IsRequest(c):
		return v.ofRequest(front.UserOf(w, c))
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

// end closes a conversation at once, and a request unless it finishes in time.
func (m *migration) end(w *session.Worker, c session.Conversation, why *farewell) {
	closeIt := func() {
		if e, ok := c.(interface{ Ends(session.End) }); ok && why.isAboutAccess() {
			e.Ends(session.ByLogin)
		}
		c.Close(why.code, why.reason)
	}
	if !session.IsRequest(c) {
		closeIt()
		return
	}
	grace := m.graceOf(why)
	if why.isAboutAccess() { // a new process sees for itself that a service is gone, but not that the rules have changed
		front.NoteRevoked(c, grace, why.code, why.reason)
	}
	w.Loop.After(grace, ifOpen(w, c, closeIt))
}

// graceOf returns how long a request has to finish.
func (m *migration) graceOf(why *farewell) time.Duration {
	if why == &serviceGone {
		return max(m.g.cfg.Gateway.DrainTimeout, withdrawnGrace)
	}
	return withdrawnGrace
}
