package balancers

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
)

// facts holds the inputs of [decide]: what is known about the client, the service and this member.
type facts struct {
	query   balance.Query // query has the class, policy and affinity, and the members that the client has tried.
	kind    front.ClientKind
	follows bool // The client follows redirects, and reconnects to the balancer after a disconnect.
	// optional is set if the redirect may be skipped: the client also accepts a 101 response, and the redirect would
	// not change the scheme.
	optional   bool
	canRetry   bool     // The client is migrating and still has its old connection, so it can be refused safely.
	innerLogin bool     // The client logs in inside the WebSocket, which works with a redirect but not with a relay.
	relayed    bool     // The request claims to be relayed by another member. The claim is not verified.
	newcomers  []string // newcomers lists the members that joined too recently to know the client's cursor in a feed.

	mode   conf.BalancerMode
	policy balance.Policy // policy is the configured policy, even if a query overrides it.

	full      bool // This member has no room for the two connections of a relay.
	overLimit bool // This member has no room even for the client's own connection.
	storm     bool // The clients of a failed member are reconnecting all at once.
	surplus   bool // This member has more than its share of clients, so a migrating client should go elsewhere.
}

// A table holds the cluster's load balancing targets, as seen by one client. The pick methods return nil if no target
// is available.
type table interface {
	pick(q balance.Query) *balance.Target // Chooses the target of a redirect.
	// Chooses a target for a client that stays connected here, to be served or relayed.
	pickForConnected(q balance.Query) *balance.Target
	pickLocal(q balance.Query) *balance.Target // Chooses a target on this member, for a client that cannot be relayed.
	// Identifies the client by address. It costs a system call, so only redirects use it.
	clientID() balance.Visitor
	canServe(t *balance.Target) bool
	relayAddress(t *balance.Target) (netip.AddrPort, bool)
}

// A decision says whether a client is served, relayed, redirected or refused, at which target, and why.
type decision struct {
	action   front.Action
	reason   reason
	target   *balance.Target // target is nil if the client is refused.
	addr     netip.AddrPort  // addr is the address to dial for a relay.
	clientID balance.Visitor // The identity of the client. It is set only for a redirect.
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

// decide chooses a target for a client, and whether to serve, relay, redirect or refuse it, as specified by
// docs/reference/balancer.md. Its picks update the table's balancing state, unless the query is a preview. Metrics,
// cookies and the response are left to the caller. The table is a type parameter so that passing it allocates nothing.
func decide[T table](f *facts, targets T) decision {
	redirects, why := f.redirects()
	switch {
	case f.relayed && !redirects:
		// Another member has relayed this client to a target whose host name leads to a balancer. Serve the client here
		// or refuse it; after a refusal, the relaying member tries another target.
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
		t := targets.pickForConnected(q)
		if t == nil || slices.Contains(q.Avoid, t.Member) {
			// No member can be reached from here. A TLS client is redirected, because it may trust a member's
			// certificate that this member does not.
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
		// Skipping an optional redirect saves a connection and a TLS handshake, unless a configured mode or policy asks
		// for it.
		maySkip := f.optional && f.mode == conf.RedirectOrRelay && f.policy == balance.Auto && !f.full
		if maySkip && f.storm {
			q.Policy = balance.Local // Prefer this member. Affinity to a live member still takes precedence.
		}
		q.Visitor = targets.clientID()
		if t := targets.pick(q); t != nil && maySkip && targets.canServe(t) {
			return decision{action: front.ActionServe, reason: reasonOptional, target: t}
		} else if t != nil {
			return decision{action: front.ActionRedirect, reason: why, target: t, clientID: q.Visitor}
		}
	}

	if f.newcomers != nil { // Try again with the new members too: a gap in the feed is better than a refusal.
		anyMember := *f
		anyMember.newcomers = nil
		return decide(&anyMember, targets)
	}
	return decision{reason: reasonNoTarget}
}

// serveOrRefuse serves a client that can be neither redirected nor relayed on this member, if possible, and otherwise
// refuses it.
func serveOrRefuse[T table](f *facts, q balance.Query, targets T, why reason) decision {
	if !f.overLimit { // Being full is no reason to refuse, because this client may have taken the last slot.
		if t := targets.pickLocal(q); t != nil && targets.canServe(t) {
			return decision{action: front.ActionServe, reason: why, target: t}
		}
	}
	return decision{reason: why}
}

// redirects reports whether the client is redirected to a member's own address, instead of staying connected to this
// member, and why. Most libraries do not follow a redirect, or do not reconnect to the balancer afterwards
// (docs/dev/decisions.md, "Only clients that return are redirected").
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
