package session

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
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
