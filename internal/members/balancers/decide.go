package balancers

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
)

// facts are what the decision knows about a client, the service and this member.
type facts struct {
	query      balance.Query // the class, policy and affinity, and the members that the client has tried
	kind       front.ClientKind
	follows    bool     // it follows redirects, and returns to the balancer
	optional   bool     // it also accepts a 101, and its redirect would keep the scheme
	canRetry   bool     // it is moving, and still has its old connection
	innerLogin bool     // it logs in inside the WebSocket, which only works before a redirect
	relayed    bool     // another member relays it, or so it says
	newcomers  []string // members that do not know its position in a feed yet

	mode   conf.BalancerMode
	policy balance.Policy // as configured

	full      bool // there is no room for the two connections of a relay
	overLimit bool // there is none for the client's own connection either
	storm     bool // the clients of a lost member are reconnecting
	surplus   bool // rebalancing wants moving clients on other members
}

// A table is the members' targets, as far as one client can use them. The picks return nil if there is no target.
type table interface {
	pick(q balance.Query) *balance.Target     // for a redirect
	pickNear(q balance.Query) *balance.Target // for a client that stays connected to this member
	pickOwn(q balance.Query) *balance.Target  // for such a client that cannot be relayed
	visitor() balance.Visitor                 // who the client is to the table; asked only for a redirect, since it costs a system call
	canServe(t *balance.Target) bool
	relayAddress(t *balance.Target) (netip.AddrPort, bool)
}

// A decision is what happens to a client, and why.
type decision struct {
	action  front.Action
	reason  reason
	target  *balance.Target // nil for a refusal
	addr    netip.AddrPort  // of a relay
	visitor balance.Visitor // of a redirect
}

// A reason explains to an operator why a client is redirected, is not redirected, or is refused.
type reason string

const (
	reasonMode       reason = "kz:balancer.mode decides whether the client is redirected"
	reasonHTTP       reason = "HTTP requests and emulated WebSockets are always redirected"
	reasonFollows    reason = "the client follows redirects"
	reasonOrdinary   reason = "the client has not declared that it follows redirects"
	reasonInnerLogin reason = "the client logs in inside the WebSocket, which needs a redirect"
	reasonOptional   reason = "the client's redirect is optional, and would lead to this member"
	reasonNoRelay    reason = "no member can be reached from here, but the client may reach one itself"
	reasonFull       reason = "this member is full, and the client cannot be redirected"
	reasonRelayed    reason = "another member relays the client, so it is not relayed again"
	reasonSurplus    reason = "this member has more than its share, and the moving client will retry"
	reasonNoTarget   reason = "no member is available"
)

// decide is the balancer's decision, as specified by docs/reference/balancer.md. It depends on its arguments alone, and
// leaves counters, cookies and I/O to its caller. The table is a type parameter so that passing it allocates nothing.
func decide[T table](f *facts, targets T) decision {
	redirects, why := f.redirects()
	switch {
	case f.relayed && !redirects:
		// The name of a target leads to a balancer. After a refusal, the relaying member tries another target.
		q := f.query
		q.Affinity = balance.NoAffinity
		return serveOrRefuse(f, q, targets, reasonRelayed)
	case f.full && !redirects:
		return serveOrRefuse(f, f.query, targets, reasonFull)
	case f.canRetry && f.surplus:
		return decision{reason: reasonSurplus}
	}

	q := f.query
	q.Avoid = append(slices.Clip(q.Avoid), f.newcomers...)
	for !redirects {
		t := targets.pickNear(q)
		if t == nil || slices.Contains(q.Avoid, t.Member) {
			// The client may trust a member's certificate that this member does not.
			redirects, why = q.Secure && f.mode != conf.RelayAll, reasonNoRelay
			break
		}
		if targets.canServe(t) {
			return decision{action: front.ActionServe, reason: why, target: t}
		}
		if addr, ok := targets.relayAddress(t); ok {
			return decision{action: front.ActionRelay, reason: why, target: t, addr: addr}
		}
		q.Avoid = append(slices.Clip(q.Avoid), t.Member)
	}

	if redirects {
		// Skipping an optional redirect saves a connection and a TLS handshake, unless a configured mode or policy asks for it.
		maySkip := f.optional && f.mode == conf.RedirectOrRelay && f.policy == balance.Auto && !f.full
		if maySkip && f.storm {
			q.Policy = balance.Local // affinity to a live member still holds
		}
		q.Visitor = targets.visitor()
		if t := targets.pick(q); t != nil && maySkip && targets.canServe(t) {
			return decision{action: front.ActionServe, reason: reasonOptional, target: t}
		} else if t != nil {
			return decision{action: front.ActionRedirect, reason: why, target: t, visitor: q.Visitor}
		}
	}

	if f.newcomers != nil { // a gap is better than no feed
		anyMember := *f
		anyMember.newcomers = nil
		return decide(&anyMember, targets)
	}
	return decision{reason: reasonNoTarget}
}

// serveOrRefuse decides on a client that can be neither redirected nor relayed.
func serveOrRefuse[T table](f *facts, q balance.Query, targets T, why reason) decision {
	if !f.overLimit { // a member is full once its last place is taken, possibly by this very client
		if t := targets.pickOwn(q); t != nil && targets.canServe(t) {
			return decision{action: front.ActionServe, reason: why, target: t}
		}
	}
	return decision{reason: why}
}

// redirects reports whether the client is sent to a member's own address, instead of staying connected to this member.
// Most libraries do not follow a redirect, or never return from it (docs/dev/decisions.md, "Only clients that return are redirected").
func (f *facts) redirects() (bool, reason) {
	isEvents := f.kind == front.ClientEvents
	switch {
	case f.mode == conf.RedirectAll:
		return true, reasonMode
	case f.kind == front.ClientHTTP, f.kind == front.ClientEmulated, !isEvents && f.query.Class != balance.WS:
		return true, reasonHTTP
	case f.mode == conf.RelayAll && f.innerLogin && !isEvents:
		return true, reasonInnerLogin
	case f.mode == conf.RelayAll:
		return false, reasonMode
	case f.follows, f.kind == front.ClientDirective, f.kind == front.ClientInner:
		return true, reasonFollows
	}
	return false, reasonOrdinary
}
