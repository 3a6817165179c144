package session

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/clientlimit"
)

// clientLimits is what a worker knows of the conversations whose route limits its clients. Both maps are nil until then.
type clientLimits struct {
	claims map[*Entry]clientlimit.Claim
	meters map[*Entry]*clientlimit.Meter // see [Entry.Meter]
}

// An Effect is what a limit has done to a client.
type Effect uint8

// The effects.
const (
	Paused Effect = iota
	Disconnected
)

// A LimitFunc is told that a limit has taken effect. It is safe for any goroutine.
type LimitFunc func(client netip.AddrPort, option clientlimit.Option, effect Effect)

// Hold takes over a claim, and releases it when the conversation is over.
func (e *Entry) Hold(c *clientlimit.Claim) {
	if !c.IsZero() {
		e.hold(c.Take())
	}
}

func (e *Entry) hold(c clientlimit.Claim) {
	l := &e.Worker().limits
	if l.claims == nil {
		l.claims = make(map[*Entry]clientlimit.Claim)
	}
	l.claims[e] = c
}

// ReleaseLimits takes the conversation out of the counts of its client.
func (e *Entry) ReleaseLimits() {
	if l := &e.Worker().limits; len(l.claims)+len(l.meters) > 0 {
		l.release(e)
	}
}

func (l *clientLimits) release(e *Entry) {
	c := l.claims[e]
	c.Release()
	delete(l.claims, e)
	delete(l.meters, e)
}

// WorkerOf returns the worker that lists c.
func WorkerOf(c Conversation) *Worker { return c.entry().Worker() }

// Recount counts an established conversation under the limits of its present route, as after a reload. It stays open even
// if it exceeds them.
func Recount(c Conversation, user string) {
	e := c.entry()
	w, r := e.Worker(), e.Route()
	limits := r.Options.Clients
	if limits == nil || e.index < 0 || e.told {
		e.ReleaseLimits()
		return
	}
	claim := limits.Recount(w.limits.claims[e], c.RemoteAddr().Addr(), user)
	delete(w.limits.claims, e)
	e.Hold(&claim)
}

// Meter returns the token buckets of a conversation that has no connection of its own to put a [Throttle] on. It returns
// nil if the route does not limit traffic.
func (e *Entry) Meter() *clientlimit.Meter {
	limits := e.Route().traffic()
	if limits == nil {
		return nil
	}
	w := e.Worker()
	m := w.limits.meters[e]
	if m == nil {
		if w.limits.meters == nil {
			w.limits.meters = make(map[*Entry]*clientlimit.Meter)
		}
		m = new(clientlimit.Meter)
		w.limits.meters[e] = m
	}
	m.SetLimits(limits, w.Uptime())
	return m
}

// traffic returns nil if r does not limit what its clients send.
func (r *Route) traffic() *clientlimit.Traffic {
	if l := r.Options.Clients; l != nil && l.Traffic.IsSet() {
		return &l.Traffic
	}
	return nil
}
