package migration

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/operators/traffic"
	"github.com/kzfast/kzfast/internal/reload/catalog"
	wire "github.com/kzfast/kzfast/internal/reload/snapshot/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// Options name the parts of the generation to which sessions move.
type Options struct {
	Config    *conf.Config
	Log       *slog.Logger
	Services  *catalog.Catalog
	Listeners *accept.Listeners
	Traffic   *traffic.Traffic

	// Latest returns the migration of the running generation. A step that was postponed may run after another reload.
	Latest func() *Migration
}

// New returns the migration to a generation.
func New(o Options) *Migration { return &Migration{o: o} }

// A RetiredRoute describes a route that a reload has replaced, with the rules under which its clients were admitted.
type RetiredRoute struct {
	route  wire.Route
	realms map[string]*wire.Realm
	all    []wire.Route // of its generation
}

// RetiredRoutes describes the routes of a generation to the next one.
func RetiredRoutes(all []wire.Route, realms map[string]*wire.Realm) (list []*RetiredRoute) {
	for _, r := range all {
		list = append(list, &RetiredRoute{r, realms, all})
	}
	return list
}

// A migration moves the conversations of retired routes to the services of one generation, and closes those that its
// configuration does not admit. No connection changes its loop or its backend.
type Migration struct {
	o Options

	mu         sync.Mutex // serializes the creation of successors, which loops do on first use
	realms     map[string]*wire.Realm
	successors sync.Map // maps a *RetiredRoute or a detour to its *successor
}

const (
	// migrateInterval is how often a conversation that is waiting for a backend is asked again to move.
	migrateInterval = 250 * time.Millisecond
	// withdrawnGrace is how long a request has to finish if its client is not admitted any more.
	withdrawnGrace = time.Second
)

// prepare compares the users of all realms, so that no loop has to.
func (m *Migration) Prepare(before map[string]*wire.Realm) {
	m.realms = catalog.RealmsOf(m.o.Config)
	for name, was := range before {
		was.Equal(m.realms[name]) // caches its result
	}
}

// successorOf returns where the conversations of a retired route go on, and nil for any other route.
func (m *Migration) successorOf(r *session.Route) *successor {
	retired, _ := r.Retired()
	t, ok := retired.(*RetiredRoute)
	if !ok {
		return nil
	}
	return m.successorOfRetired(t)
}

func (m *Migration) successorOfRetired(t *RetiredRoute) *successor {
	return m.successorBy(t, func() *successor { return newSuccessor(m.o.Services, t, m.realms) })
}

// successorBy returns the successor with that key, and creates it on first use.
func (m *Migration) successorBy(key any, create func() *successor) *successor {
	s, known := m.successors.Load(key)
	if !known {
		m.mu.Lock()
		defer m.mu.Unlock()
		s, _ = m.successors.LoadOrStore(key, create())
	}
	return s.(*successor)
}

// usedSuccessors lists the successors that have been created.
func (m *Migration) usedSuccessors() (all []*successor) {
	for _, s := range m.successors.Range {
		all = append(all, s.(*successor))
	}
	return all
}

// Replacement returns the route that has replaced r, or nil if its service is gone. isRetired is false if r is still in use.
func (m *Migration) Replacement(r *session.Route) (next *front.Route, isRetired bool) {
	if s := m.successorOf(r); s != nil {
		return s.route, true
	}
	return nil, false
}

// run calls move for all conversations and requests, a few in each turn of a loop, and returns how many it closes, by reason.
func (m *Migration) Run() map[string]int {
	_ = session.WalkAll(context.Background(), m.o.Traffic.Sessions, func(w *session.Worker, c session.Session) bool {
		m.Move(w, c)
		return true
	}) // the loops stop only after the reload
	m.CloseUntrusted()
	closed := make(map[string]int)
	countEndings(m.o.Log, m.usedSuccessors(), closed)
	return closed
}

// move reassigns c to its new route or closes it, if its present route is retired. It tries again later if c is connecting to
// a backend. It runs on the loop of w.
func (m *Migration) Move(w *session.Worker, c session.Session) {
	s := m.successorOf(c.Route())
	if s == nil {
		return
	}
	about, open := w.About(c)
	isBridge := c.Kind() == session.KindBridge || c.Kind() == session.KindResumable
	if !open || about.Fenced && !isBridge {
		return
	}
	switch by, why := m.check(w, c, s); {
	case about.Closing:
		if why != nil && (why.isAboutAccess() || why == &ServiceRemoved && !isBridge) { // its bytes pass for as long as it ignores the Close frame
			session.Revoke(c, session.ByLogin, why.Code, why.Reason)
		}
	case why != nil:
		by.countClosed(why)
		m.end(w, c, by.route, why)
	case !session.Reassign(c, &s.route.Route, s.site):
		w.Loop.After(migrateInterval, IfOpen(w, c, func() { m.o.Latest().Move(w, c) }))
	}
}

// end closes c because of the route next, which is nil if its service is removed. A request gets some time to finish.
func (m *Migration) end(w *session.Worker, c session.Session, next *front.Route, why *Cause) {
	closeNow := IfOpen(w, c, func() {
		session.CutStream(c, why.Code, why.Reason)
		c.Close(why.Code, why.Reason)
	})
	switch {
	case why.isAboutAccess():
		m.withdraw(c, &next.Route, why)
		return
	case websocket.IsInFrame(c):
		c.Drain(why.Code)
	case why == &ServiceRemoved && !m.outlivesService(c):
		session.Revoke(c, session.ByServer, why.Code, why.Reason)
		return
	case !session.IsRequest(c):
		closeNow()
		return
	}
	w.Loop.After(max(m.o.Config.Gateway.DrainTimeout, withdrawnGrace), closeNow)
}

// outlivesService reports whether c is a request that may finish although its service is removed. One that no backend has
// yet may only if the configuration still has a route for it.
func (m *Migration) outlivesService(c session.Session) bool {
	if c.Kind() != session.KindRequest {
		return false
	}
	found, _ := m.reassess().RoutesOf(c, nil)
	return found != nil || !c.IsWaiting()
}

// withdraw ends a conversation whose client the route r does not admit.
func (m *Migration) withdraw(c session.Session, r *session.Route, why *Cause) {
	end := session.ByLogin
	if why == &AddressDenied { // which has a report of its own
		end = session.ByServer
		client := m.reassess().AddressOf(c)
		r.Options.Limited(client, r.Options.Clients.Denies(client.Addr()), session.Disconnected)
	}
	front.RevokeWithGrace(c, end, why.Code, why.Reason, withdrawnGrace)
}

// CloseUntrusted ends the conversations of clients whose certificate has lost its authority, and after their grace
// every other connection with such a certificate: idle ones, HTTP/2 and tunnels. It does not wait.
func (m *Migration) CloseUntrusted() {
	ls := m.o.Listeners
	if !ls.VerifiesClients() {
		return
	}
	for i, w := range ls.Workers {
		revoke := func(c session.Session) bool {
			if about, open := w.About(c); open && !about.Fenced && certificateCloseReason(c, ls) != nil {
				m.withdraw(c, about.Route, &CertificateUntrusted)
			}
			return true
		}
		abort := func() { m.o.Latest().o.Listeners.AbortUntrusted(ls.Engine.Loop(i)) }
		w.Loop.Post(func() { w.Walk(revoke, func() { w.Loop.After(withdrawnGrace+CloseGrace, abort) }) })
	}
}

// IfOpen returns a function that calls fn unless c has begun to close by then.
func IfOpen(w *session.Worker, c session.Session, fn func()) func() {
	before, _ := w.About(c)
	id := before.ID // A later request may reuse the memory of c.
	return func() {
		if now, alive := w.About(c); alive && now.ID == id && !now.Closing {
			fn()
		}
	}
}

// CloseGrace is how long a reload waits for the closing handshakes of the WebSockets that it evicts.
const CloseGrace = 100 * time.Millisecond
