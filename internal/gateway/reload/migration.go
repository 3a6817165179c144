package reload

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/operators/traffic"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// MigrationOptions holds the new configuration and the components built from it, to which a [Migration] moves sessions.
type MigrationOptions struct {
	Config    *conf.Config
	Log       *slog.Logger
	Services  *Catalog
	Listeners *accept.Listeners
	Traffic   *traffic.Traffic

	// Latest returns the Migration of the newest configuration. Timers use it, because another reload may happen before
	// they fire.
	Latest func() *Migration
}

// NewMigration returns a Migration that moves open sessions to the services in o.
func NewMigration(o MigrationOptions) *Migration { return &Migration{o: o} }

// A RetiredRoute describes a route that a reload has replaced, with the rules under which its clients were admitted.
type RetiredRoute struct {
	route  wire.Route
	realms map[string]*wire.Realm
	all    []wire.Route // all has every route of the old configuration.
}

// RetiredRoutes returns a [RetiredRoute] for each of the old configuration's routes, in the same order. realms has that
// configuration's login realms, by name.
func RetiredRoutes(all []wire.Route, realms map[string]*wire.Realm) (list []*RetiredRoute) {
	for _, r := range all {
		list = append(list, &RetiredRoute{r, realms, all})
	}
	return list
}

// A Migration moves open sessions to the services of a new configuration after a reload, and closes those that its
// access rules reject. Each connection keeps its event loop and its backend.
type Migration struct {
	o MigrationOptions

	mu         sync.Mutex // mu serializes additions to the successors cache, which event loops fill on demand.
	realms     map[string]*wire.Realm
	successors sync.Map // successors caches each comparison of an old and a new route (*successor), by *RetiredRoute or otherRoute.
}

const (
	// migrateInterval is the time between attempts to move a session that is still connecting to its backend.
	migrateInterval = 250 * time.Millisecond
	// withdrawnGrace is how long a request has to finish if its client is not admitted any more.
	withdrawnGrace = time.Second
)

// Prepare compares the old login realms with the new ones ahead of time, because that is too slow for an event loop.
func (m *Migration) Prepare(before map[string]*wire.Realm) {
	m.realms = RealmsOf(m.o.Config)
	for name, was := range before {
		was.Equal(m.realms[name]) // Equal caches its result for the loops.
	}
}

// successorOf returns the new route and the rule changes for the sessions of r, or nil if no reload has replaced r.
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

// successorBy returns the cached comparison of an old and a new route under key. It calls create if there is none yet.
func (m *Migration) successorBy(key any, create func() *successor) *successor {
	s, known := m.successors.Load(key)
	if !known {
		m.mu.Lock()
		defer m.mu.Unlock()
		s, _ = m.successors.LoadOrStore(key, create())
	}
	return s.(*successor)
}

// usedSuccessors returns the cached comparisons of old and new routes, which also count the clients that were closed.
func (m *Migration) usedSuccessors() (all []*successor) {
	for _, s := range m.successors.Range {
		all = append(all, s.(*successor))
	}
	return all
}

// Replacement returns the route that has replaced r, or nil if its service is gone. isRetired is false if r is still in
// use.
func (m *Migration) Replacement(r *session.Route) (next *front.Route, isRetired bool) {
	if s := m.successorOf(r); s != nil {
		return s.route, true
	}
	return nil, false
}

// Run moves every open session to the new configuration, and closes the sessions and HTTP requests that it rejects. It
// works in small batches, so that the event loops keep serving. It returns how many were closed, by reason.
func (m *Migration) Run() map[string]int {
	_ = session.WalkAll(context.Background(), m.o.Traffic.Sessions, func(w *session.Worker, c session.Session) bool {
		m.Move(w, c)
		return true
	}) // The walk cannot fail, since the loops do not stop during a reload.
	m.CloseUntrusted()
	closed := make(map[string]int)
	countClosedClients(m.o.Log, m.usedSuccessors(), closed)
	return closed
}

// Move transfers the session c to the route that has replaced its own in a reload, or closes c if the new configuration
// rejects it. It does nothing if c's route is current, and retries later if c is connecting to a backend. It runs on
// the event loop of w.
func (m *Migration) Move(w *session.Worker, c session.Session) {
	s := m.successorOf(c.Route())
	if s == nil {
		return
	}
	about, open := w.About(c)
	isBridge := c.Kind() == session.KindBridge || c.Kind() == session.KindResumable
	isCutOff := about.Fenced && !isBridge
	if !open || isCutOff {
		return
	}
	switch by, why := m.check(w, c, s); {
	case about.Closing:
		// A client that ignores the Close frame could keep sending, so a rejected one is cut off.
		hasLostAccess := why != nil && why.isAboutAccess()
		hasLostService := why == &ServiceRemoved && !isBridge
		if hasLostAccess || hasLostService {
			session.Revoke(c, session.ByLogin, why.Code, why.Reason)
		}
	case why != nil:
		by.countClosed(why)
		m.end(w, c, by.route, why)
	case !session.Reassign(c, &s.route.Route, s.claims):
		w.Loop.After(migrateInterval, IfOpen(w, c, func() { m.o.Latest().Move(w, c) }))
	}
}

// end closes c, which the route next has rejected. next is nil if the service was removed. A request gets some time to
// finish.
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

// outlivesService reports whether c is a request that may finish although its service was removed. A request that still
// waits for a backend may do so only if some new route matches it.
func (m *Migration) outlivesService(c session.Session) bool {
	if c.Kind() != session.KindRequest {
		return false
	}
	found, _ := m.reassess().RoutesOf(c, nil)
	return found != nil || !c.IsWaiting()
}

// withdraw closes a session whose client the route r no longer admits.
func (m *Migration) withdraw(c session.Session, r *session.Route, why *Cause) {
	end := session.ByLogin
	if why == &AddressDenied { // A denied address is reported as a client limit, and not as a failed login.
		end = session.ByServer
		client := m.reassess().AddressOf(c)
		r.Options.Limited(client, r.Options.Clients.Denies(client.Addr()), session.Disconnected)
	}
	front.RevokeWithGrace(c, end, why.Code, why.Reason, withdrawnGrace)
}

// CloseUntrusted closes the sessions whose client certificate is no longer trusted. After a grace period it aborts
// every other connection with such a certificate, such as idle ones, HTTP/2 and tunnels. It does not wait.
func (m *Migration) CloseUntrusted() {
	ls := m.o.Listeners
	if !ls.VerifiesClients() {
		return
	}
	for i, w := range ls.Workers {
		revoke := func(c session.Session) bool {
			distrusts := func(r *session.Route) bool { return certificateCloseReason(c, r, ls) != nil }
			if about, open := w.About(c); open && !about.Fenced && (distrusts(about.Route) || slices.ContainsFunc(session.OwnersOf(c), distrusts)) {
				m.withdraw(c, about.Route, &CertificateUntrusted)
			}
			return true
		}
		abort := func() { m.o.Latest().o.Listeners.AbortUntrusted(ls.Engine.Loop(i)) }
		w.Loop.Post(func() { w.Walk(revoke, func() { w.Loop.After(withdrawnGrace+CloseGrace, abort) }) })
	}
}

// IfOpen wraps fn for a timer. The returned function calls fn only if the session c is still open when it runs.
func IfOpen(w *session.Worker, c session.Session, fn func()) func() {
	before, _ := w.About(c)
	id := before.ID // A later request may reuse the memory of c.
	return func() {
		if now, alive := w.About(c); alive && now.ID == id && !now.Closing {
			fn()
		}
	}
}

// CloseGrace is how long a reload or an upgrade waits for the closing handshakes of the WebSockets that it closes.
const CloseGrace = 100 * time.Millisecond
