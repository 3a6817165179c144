package session

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/wsproto"
)

// clientLimits is what a worker knows of the conversations whose route limits its clients. Both maps are nil until then.
type clientLimits struct {
	claims map[*Entry]clientlimit.Claim
	meters map[*Entry]*clientlimit.Meter // see [Entry.Meter]
}

// Admit applies the limits of r to a client that sends no request, and reports one that it refuses. The claim goes to
// [Entry.Hold].
func (r *Route) Admit(t Transport, user string) (claim clientlimit.Claim, ok bool) {
	l := r.Options.Clients
	if l == nil {
		return claim, true
	}
	client := t.RemoteAddr()
	exceeded, _ := l.Screen(client.Addr())
	if exceeded == clientlimit.None {
		claim, exceeded = l.Reserve(client.Addr(), user)
	}
	if exceeded != clientlimit.None {
		r.Options.Limited(client, exceeded, Refused)
	}
	return claim, exceeded == clientlimit.None
}

// An Effect is what a limit has done to a client.
type Effect uint8

// The effects.
const (
	Refused Effect = iota
	Paused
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

// AddressDenied is the reason with which a reload closes a client whose network is denied.
const AddressDenied = "address not allowed any more"

// Recount counts an established conversation under the limits of its present route, as after a reload. It stays open even
// if it exceeds them, unless its network is denied.
func Recount(c Conversation, user string) {
	e := c.entry()
	w, r := e.Worker(), e.Route()
	limits := r.Options.Clients
	if limits == nil || e.index < 0 || e.told {
		e.ReleaseLimits()
		return
	}
	client := c.RemoteAddr()
	claim := limits.Recount(w.limits.claims[e], client.Addr(), user)
	delete(w.limits.claims, e)
	e.Hold(&claim)
	option := limits.Denies(client.Addr())
	if option == clientlimit.None || e.State != StateOpen {
		return
	}
	r.Denied.Add(1)
	id := e.id // a request's memory is reused
	w.Loop.Post(func() {
		if e.id == id && e.index >= 0 && !e.told && e.State == StateOpen {
			r.Options.Limited(client, option, Disconnected)
			c.Close(wsproto.CodePolicyViolation, AddressDenied)
		}
	})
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
