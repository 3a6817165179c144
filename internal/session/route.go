package session

import (
	"cmp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/util/striped"
	"github.com/kzfast/kzfast/wsproto"
)

// A Route ties one accept URI to its service and the options of its sessions. Only its atomic fields change.
type Route struct {
	Accept   string // Accept is the canonical accept URI, as the cluster knows it.
	Name     string // Name is the name of the service.
	Path     string // Path is the path of the accept URI.
	Service  Service
	Options  Options
	State    *RouteState // State is shared with the routes that replace this one. If it is nil, ownState is used.
	Balanced bool        // Balancers redirect clients to this route.

	_         [64]byte     // The padding prevents false sharing between the read-only fields above and the atomics below.
	Lost      atomic.Int64 // Lost counts the sessions that could not be restored after a binary upgrade.
	Denied    atomic.Int64 // Denied counts the sessions that a reload closed because their network lost access.
	Untrusted atomic.Int64 // Untrusted counts the sessions that a reload closed because of their certificate.
	Draining  atomic.Bool  // Draining is set while new sessions are rejected with 503.
	Unbound   atomic.Bool  // Unbound is set while the backend is gone. Upgrades get 503, and other requests ignore the route.

	ownState     RouteState   // ownState is used if State is nil.
	retiredRules atomic.Value // retiredRules holds the route's access rules once a reload has replaced or removed the route.
}

// Options are the accept options of a route that concern its sessions.
type Options struct {
	Limits         wsproto.Limits // Limits bounds the message size, and controls UTF-8 validation.
	Inactivity     time.Duration  // Inactivity is the option ws.inactivity.timeout. Zero disables it.
	Plain          bool           // Plain turns off outgoing compression, even for clients that negotiated it before a reload.
	ForwardControl bool           // Pings, pongs and empty Close frames pass between a client and its backend.
	CookieLogin    bool           // A cookie can log a client in, so a shared cache cannot tell that a response is protected.
	PendingLimit   int            // PendingLimit bounds the bytes queued for one client. Zero selects the engine's default.
	HeldLimit      int            // HeldLimit bounds the bytes buffered for an emulated client between requests, unless it is 0.
	// Tune, if not nil, sets the socket options of each session. Its errors are ignored.
	Tune func(fd int) error

	// Reserves, if not nil, reports whether a request header is reserved, so that a client's value is not accepted.
	Reserves func(name []byte) bool

	Clients *clientlimit.Limits // Clients has the per-client limits, or is nil.
	Limited LimitFunc           // Limited is called when a per-client limit takes effect. It must be set if Clients is.
}

// Open starts a session at the route's service, and returns the session's receiver, or [Discard] if the service refuses
// the client.
func (r *Route) Open(ch Channel, o *Request) Receiver {
	ch.Worker().Identify(ch, o)
	if recv := r.Service.Open(ch, o); recv != nil {
		return recv
	}
	return Discard{}
}

// Tune applies the route's queue limit to t, and its socket options if t is a socket.
func (r *Route) Tune(t Transport) {
	t.SetLimit(r.Options.PendingLimit)
	if r.Options.Tune != nil {
		_ = t.Control(r.Options.Tune)
	}
}

// Discard is the receiver of a session that its service refused, or has yet to open.
type Discard struct{ Terminal }

// Snapshot reports success with an empty snapshot, because there is no state to save for a binary upgrade.
func (Discard) Snapshot(Passage) (any, bool) { return nil, true }

// Frame discards the received frame.
func (Discard) Frame(Channel, *wsproto.Frame) {}

// Drained ignores that the send queue has room again.
func (Discard) Drained(Channel) {}

// Closed ignores the end of the session.
func (Discard) Closed(Channel, wsproto.Code, []byte) {}

// Identify records the user, origin and target of c from req, the request that has opened it.
func (w *Worker) Identify(c Session, req *Request) {
	w.ComesFrom(c, req.Origin)
	w.SetTarget(c, req.Target)
	w.SetUser(c, req.Principal)
	w.SetOwners(c, req.Owners)
	w.logRequest(c, req)
}

// SetUser records the name of the authenticated user of c. The session must be registered with w.
func (w *Worker) SetUser(c Session, user string) {
	if user != "" {
		w.users[c.entry()] = user
	}
}

// UserOf returns the name of the authenticated user of c, or "".
func (w *Worker) UserOf(c Session) string { return w.users[c.entry()] }

// RecordArrival records whether a balancer has sent the client of c, and whether that client can move to a new
// connection.
func (w *Worker) RecordArrival(c Session, u *Upgrade) {
	e := c.entry()
	e.Arrival = u.Arrival
	if u.Arrival != Direct {
		e.Tally.Balanced++
	}
	w.SetMoveToken(c, u.MoveToken)
	w.SetOwners(c, u.Owners) // The throttle, which is created next, needs the limits of these routes.
}

// A reload builds new routes beside the old ones. It activates the new ones, retires the old ones, and then moves their
// sessions one at a time: see transfer.go.

// A RouteState is shared by the successive routes of one accept URI across reloads, and keys each loop's [Counts]. It
// points only to the latest route, so a request that outlives many reloads does not keep the configurations in between
// in memory.
type RouteState struct {
	latest   atomic.Pointer[Route]
	sessions striped.Counter[int64]
}

// state returns the route's shared or private [RouteState], or nil if r is nil.
func (r *Route) state() *RouteState {
	switch {
	case r == nil:
		return nil
	case r.State != nil:
		return r.State
	}
	return &r.ownState
}

// Sessions returns the number of open sessions, including those of earlier routes that r has replaced. It is safe for
// any goroutine.
func (r *Route) Sessions() int { return r.state().Sessions() }

// Sessions returns the number of open sessions. It is safe for any goroutine.
func (s *RouteState) Sessions() int { return int(s.sessions.Load()) }

// Activate makes r the current route of its accept URI, which [Route.Latest] then returns for the routes of earlier
// configurations.
func (r *Route) Activate() { r.state().latest.Store(r) }

// Latest returns the route that has replaced r, or r if none has. r may be nil.
func (r *Route) Latest() *Route {
	if r == nil {
		return nil
	}
	return cmp.Or(r.state().latest.Load(), r)
}

// Retire marks r as replaced or removed. rules are those under which its clients were admitted, and must not be nil.
func (r *Route) Retire(rules any) { r.retiredRules.Store(rules) }

// Retired reports whether a reload has replaced or removed r, and returns the rules passed to [Route.Retire]. r may be
// nil.
func (r *Route) Retired() (rules any, retired bool) {
	if r == nil {
		return nil, false
	}
	rules = r.retiredRules.Load()
	return rules, rules != nil
}

func (r *Route) isRetired() bool {
	_, retired := r.Retired()
	return retired
}

// DropRetiredRoutes removes the references of w to routes that a reload has replaced, so that they can be freed. It
// also deletes the counters of removed accept URIs.
func DropRetiredRoutes(w *Worker) {
	for key, t := range w.counters {
		if latest := t.Route.Latest(); latest.isRetired() {
			delete(w.counters, key)
		} else if latest != t.Route {
			w.counters[key] = w.newTally(latest, key, t.Counts)
		}
	}
}

// DropCounters deletes the worker's counters for the internal route r and the protocol by, so that operators do not see
// them.
func DropCounters(w *Worker, r *Route, by Carrier) {
	delete(w.counters, tallyKey{state: r.state(), by: by})
}

// A Target is the authority and the decoded path of a client's request, such as "example.com/chat/room1". It is stored
// so that a reload can route the session again. To save memory, it is empty if the client requested exactly the accept
// URI. If forwarded host headers match other routes, those hosts follow the authority, separated by spaces.
type Target string

// Split returns the authority and the path.
func (t Target) Split() (authority, path []byte) {
	b, i := []byte(t), max(strings.IndexByte(string(t), '/'), 0)
	return b[:i], b[i:]
}

// TargetOf returns the host and path that the client of c requested, or "" if that was the accept URI itself.
func TargetOf(c Session) Target {
	e := c.entry()
	return e.Worker().targets[e]
}

// SetTarget records the host and path that the client of c requested, so that a reload can route it again. It ignores a
// session that is not in the worker's list.
func (w *Worker) SetTarget(c Session, t Target) {
	if e := c.entry(); t != "" && e.index >= 0 {
		w.targets[e] = t
	}
}

// A backend may interpret the host and path of a request differently from the gateway, so that the request falls under
// other routes. Those routes are called the session's owners, and package front/resolve finds them. The client must
// satisfy their logins and limits too, for as long as the session lasts.

// SetOwners records the other routes whose logins and limits apply to c. It does nothing if c is not in the worker's
// list of sessions.
func (w *Worker) SetOwners(c Session, owners []*Route) {
	if e := c.entry(); len(owners) > 0 && e.index >= 0 {
		w.setOwners(e, owners)
	}
}

func (w *Worker) setOwners(e *Entry, owners []*Route) {
	if len(owners) > 0 {
		w.limits.owners[e] = owners
	} else {
		delete(w.limits.owners, e)
	}
}

// OwnersOf returns the other routes whose logins and limits apply to a [Channel] or a loophttp.RequestContext. The
// caller must not modify them.
func OwnersOf(client any) []*Route {
	if e := entryOf(client); e != nil {
		return e.Worker().limits.owners[e]
	}
	return nil
}

// OwnersAt returns the other routes whose logins and limits would also apply to c if the route r served it.
func (w *Worker) OwnersAt(c Session, r *Route) []*Route {
	if w.FindOwners == nil {
		return nil
	}
	return w.FindOwners(c, r)
}

// followOwners recomputes which other routes' logins and limits apply to c, after a reload or a binary upgrade has
// changed its route.
func (w *Worker) followOwners(c Session) {
	if e := c.entry(); e.index >= 0 {
		w.setOwners(e, w.OwnersAt(c, e.Route()))
	}
}
