package session

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// clientLimits holds a worker's state for the sessions that are subject to per-client limits.
type clientLimits struct {
	claims map[*Entry]clientlimit.Claim
	meters map[*Entry]*clientlimit.Meter // meters holds the token buckets that [Entry.Meter] returns.
	owners map[*Entry][]*Route           // owners holds the other routes whose limits apply; see [Worker.SetOwners].
}

// An Effect is the action that a per-client limit has taken against a client.
type Effect uint8

// A limit either pauses reading from a client, or disconnects it.
const (
	Paused Effect = iota
	Disconnected
)

// A LimitFunc is called when a per-client limit takes effect. It must be safe for any goroutine.
type LimitFunc func(client netip.AddrPort, option clientlimit.Option, effect Effect)

// Hold takes ownership of c, the session's share of its client's connection limits, and releases it when the session
// ends.
func (e *Entry) Hold(c *clientlimit.Claim) {
	if !c.IsZero() {
		e.Worker().limits.claims[e] = c.Take()
	}
}

// ReleaseLimits stops counting the session against the limits of its client.
func (e *Entry) ReleaseLimits() {
	if l := &e.Worker().limits; len(l.claims)+len(l.meters) > 0 {
		c := l.claims[e]
		c.Release()
		delete(l.claims, e)
		delete(l.meters, e)
	}
}

// CountAsClosing marks the session as closing in the per-client connection limits, so that the client can reconnect
// while its Close frame awaits an answer.
func (e *Entry) CountAsClosing() {
	if c, ok := e.Worker().limits.claims[e]; ok {
		c.MarkClosing()
		e.Worker().limits.claims[e] = c
	}
}

// Recount counts the open session c against the per-client connection limits of its current route, as after a reload.
// The session stays open even if it exceeds those limits.
func Recount(c Session) {
	e := c.entry()
	w, limits := e.Worker(), e.Route().Options.Clients
	owners := w.limits.owners[e]
	isUnlimited := limits == nil && len(owners) == 0
	if isUnlimited || e.index < 0 || e.IsReported() {
		e.ReleaseLimits()
		return
	}
	addr, user := c.RemoteAddr().Addr(), w.users[e]
	old := w.limits.claims[e]
	claim := limits.Recount(old, addr, user)
	for _, o := range owners {
		claim.Join(o.Options.Clients.Recount(clientlimit.Claim{}, addr, user))
	}
	if old.IsClosing() {
		claim.MarkClosing()
	}
	delete(w.limits.claims, e)
	e.Hold(&claim)
}

// Meter returns the rate limiter for a session that cannot use a [Throttle] because it has no connection of its own. It
// returns nil if no rate limit applies.
func (e *Entry) Meter() *clientlimit.Meter {
	limits, _ := e.traffic()
	if limits == nil {
		return nil
	}
	w := e.Worker()
	m := w.limits.meters[e]
	if m == nil {
		m = new(clientlimit.Meter)
		w.limits.meters[e] = m
	}
	m.SetLimits(limits, w.Uptime())
	return m
}

// traffic returns the strictest rate limits among all routes that apply to the session, and the first of those routes
// that has a limit. Both results are nil if there is no limit.
func (e *Entry) traffic() (limits *clientlimit.Traffic, by *Route) {
	add := func(r *Route) {
		switch l := r.Options.Clients; {
		case l == nil || !l.Traffic.IsSet():
		case limits == nil:
			limits, by = &l.Traffic, r
		default:
			limits = limits.Stricter(&l.Traffic)
		}
	}
	add(e.Route())
	for _, o := range e.Worker().limits.owners[e] {
		add(o)
	}
	return limits, by
}

// ReportThrottled tells operators that a limit on traffic has paused the client.
func (e *Entry) ReportThrottled(client netip.AddrPort, option clientlimit.Option) {
	if _, by := e.traffic(); by != nil {
		by.Options.Limited(client, option, Paused)
	}
}
