package session

import (
	"cmp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/util/striped"
	"github.com/kzfast/kzfast/wsproto"
)

// A Route is one bound accept URI as far as its conversations are concerned. All but
// its counters is immutable.
type Route struct {
	Accept   string // canonical accept URI, as the cluster knows it
	Name     string // service name
	Path     string // path of the accept URI
	Service  Service
	Options  Options
	State    *RouteState // nil for a route that shares none
	Balanced bool        // balancers send clients to it

	_         [64]byte     // every message reads the cache lines above, and the next ones are written
	Lost      atomic.Int64 // conversations of the old process that could not go on; safe for any goroutine
	Denied    atomic.Int64 // conversations that a reload closes for their network; safe for any goroutine
	Untrusted atomic.Int64 // the same for their certificate
	Leaving   atomic.Bool  // a drain has begun: responses end keep-alive; safe for any goroutine
	Draining  atomic.Bool  // no new conversations: 503; safe for any goroutine
	Unbound   atomic.Bool  // its back end is gone: 503 to an upgrade, else as if it were not there; safe for any goroutine

	ownState     RouteState   // in place of a State that is nil
	retiredRules atomic.Value // see Retire
}

// Options are the accept options of a route that concern its conversations.
type Options struct {
	Limits         wsproto.Limits // message size, UTF-8 check
	Inactivity     time.Duration  // ws.inactivity.timeout; 0 is off
	Plain          bool           // nothing is compressed, also for clients who agreed on it before a reload
	ForwardControl bool           // pings, pongs and empty Close frames pass between a client and its backend
	PendingLimit   int            // bytes queued for one client; 0 is the engine's
	HeldLimit      int            // the same for an emulated client between two requests; 0 is unlimited
	// Tune sets options of the socket of each conversation; nil for none. What
	// it cannot set stays as it is.
	Tune func(fd int) error

	// Reserves reports whether the route takes no request header of that name from a client; nil for none.
	Reserves func(name []byte) bool

	Clients *clientlimit.Limits // nil for none
	Limited LimitFunc           // set with Clients
}

// Open has the service begin a conversation. What a service that refuses it is told
// goes nowhere.
func (r *Route) Open(ch Channel, o *Request) Receiver {
	ch.Worker().Identify(ch, o)
	if recv := r.Service.Open(ch, o); recv != nil {
		return recv
	}
	return Discard{}
}

// Tune gives the connection of a conversation the limits of its route. A
// transport that is not a socket has none to be tuned.
func (r *Route) Tune(t Transport) {
	t.SetLimit(r.Options.PendingLimit)
	if r.Options.Tune != nil {
		_ = t.Control(r.Options.Tune)
	}
}

// Discard is the receiver of a conversation that its service refused, or has yet to open.
type Discard struct{ Terminal }

// Keep implements [Receiver]: the conversation is about to end.
func (Discard) Keep(Passage) (any, bool) { return nil, true }

func (Discard) Frame(Channel, *wsproto.Frame)        {}
func (Discard) Drained(Channel)                      {}
func (Discard) Closed(Channel, wsproto.Code, []byte) {}

// Identify notes the user, the origin and the target of c, for which req has asked.
func (w *Worker) Identify(c Session, req *Request) {
	w.ComesFrom(c, req.Origin)
	w.SetTarget(c, req.Target)
	w.SetUser(c, req.Principal)
	w.SetOwners(c, req.Owners)
	w.logRequest(c, req)
}

// SetUser notes who has logged in to c, which is listed.
func (w *Worker) SetUser(c Session, user string) {
	if user != "" {
		w.users[c.entry()] = user
	}
}

// UserOf returns who has logged in to c, or "".
func (w *Worker) UserOf(c Session) string { return w.users[c.entry()] }

// Arrives notes how the client of c has come, and whether it can move.
func (w *Worker) Arrives(c Session, u *Upgrade) {
	e := c.entry()
	if e.Arrival = u.Arrival; u.Arrival != Direct {
		e.Tally.Balanced++
	}
	w.SetMover(c, u.Mover)
	w.SetOwners(c, u.Owners) // before the connection gets its throttle
}

// A reload builds new routes beside the old ones. It activates the new ones, retires the old ones, and then moves their
// conversations one at a time: see transfer.go.

// A RouteState is what the routes of one accept URI share across reloads. Each loop's [Counts] are kept under it. The
// routes point to it, and it only to the latest, so a request that outlives many reloads keeps no generation in memory
// but its own.
type RouteState struct {
	latest   atomic.Pointer[Route]
	sessions striped.Counter[int64]
}

// state returns nil if r is nil.
func (r *Route) state() *RouteState {
	switch {
	case r == nil:
		return nil
	case r.State != nil:
		return r.State
	}
	return &r.ownState
}

// Sessions returns the number of open conversations, those of the routes that r has replaced included. It is safe for any
// goroutine.
func (r *Route) Sessions() int { return int(r.state().sessions.Load()) }

// Activate makes r the latest route of its [RouteState].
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

// Retired reports whether a reload has replaced or removed r, and returns what [Route.Retire] was given. r may be nil.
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

// DropRetiredRoutes lets go of the routes that a reload has retired, and of the counts of the accept URIs that it has removed.
func DropRetiredRoutes(w *Worker) {
	for key, t := range w.tallies {
		if latest := t.Route.Latest(); latest.isRetired() {
			delete(w.tallies, key)
		} else if latest != t.Route {
			w.tallies[key] = w.newTally(latest, key, t.Counts)
		}
	}
}

// DropTally forgets the counts of a route that operators never see.
func DropTally(w *Worker, r *Route, by Carrier) {
	delete(w.tallies, tallyKey{state: r.state(), by: by})
}

// A Target is the authority and the decoded path of a client's request, such as "example.com/chat/room1". A reload routes
// it again. Most conversations are with the accept URI itself, and have the empty Target, which takes no memory.
// Forwarded hosts that have owners follow the authority, each behind a blank.
type Target string

// Split returns the authority and the path.
func (t Target) Split() (authority, path []byte) {
	b, i := []byte(t), max(strings.IndexByte(string(t), '/'), 0)
	return b[:i], b[i:]
}

// TargetOf returns the target that c was opened with.
func TargetOf(c Session) Target {
	e := c.entry()
	return e.Worker().targets[e]
}

// SetTarget notes the target of c, unless c is not listed.
func (w *Worker) SetTarget(c Session, t Target) {
	if e := c.entry(); t != "" && e.index >= 0 {
		w.targets[e] = t
	}
}

// The owners of a conversation are the other routes to which its backend may take its host and path to belong; package
// front/resolve finds them. They have admitted the client, and their logins and limits hold for as long as it stays.

// SetOwners notes the owners of c, unless c is not listed.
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

// OwnersOf returns the owners of a conversation, a [Channel] or a httpsite.Visit. The caller must not modify them.
func OwnersOf(conversation any) []*Route {
	if e := entryOf(conversation); e != nil {
		return e.Worker().limits.owners[e]
	}
	return nil
}

// OwnersAt returns the owners that c would have at r, a route of the present configuration.
func (w *Worker) OwnersAt(c Session, r *Route) []*Route {
	if w.FindOwners == nil {
		return nil
	}
	return w.FindOwners(c, r)
}

// followOwners replaces the owners of c after a reload or an upgrade has given it another route.
func (w *Worker) followOwners(c Session) {
	if e := c.entry(); e.index >= 0 {
		w.setOwners(e, w.OwnersAt(c, e.Route()))
	}
}
