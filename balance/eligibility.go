package balance

import "slices"

// Targets are filtered in two steps. Conditions that apply to all clients are built into the table (table.go): a group
// has only the targets with the best [Standing], and lists unhealthy ones separately. Conditions that depend on the
// client are in this file, and a pick calls [Directory.isEligible] for each target that it considers.

// A basis is the reason why a target is a candidate for a client. It decides which eligibility checks apply.
type basis uint8

const (
	onPolicy        basis = iota // the policy, or the hash of the client's address, selects the target
	onLoad                       // the target would take load off this member
	onCookie                     // the affinity cookie names its member, and the client will be redirected
	onProxiedCookie              // the affinity cookie names its member, and the client will be served here or relayed
)

func cookieBasis(isProxied bool) basis {
	if isProxied {
		return onProxiedCookie
	}
	return onCookie
}

// isEligible reports whether the client of q may be sent to t, one of the targets of g.
func (d *Directory) isEligible(g *group, q *Query, t *Target, on basis) bool {
	return d.whyIneligible(g, q, t, on) == ""
}

// whyIneligible returns the reason why the client of q should not be sent to t, or "" if it may go there.
func (d *Directory) whyIneligible(g *group, q *Query, t *Target, on basis) string {
	isSticky := on >= onCookie
	if isSticky {
		isProxied := on == onProxiedCookie
		v := t.verdict(isProxied)
		isOptional := isProxied && q.Affinity == ByFreeCookie
		switch {
		case isOptional && t.Local && !v.IsAvoided:
			return "the policy decides, because <kz:balancer.affinity> is auto"
		case isOptional && !t.Local:
			return "following it would need a relay; set <kz:balancer.affinity> to cookie to allow that"
		case g.standing != Active:
			return g.standing.Reason()
		case q.isAffinityReleased(t, v):
			return "the client has already been sent there while it is ill"
		}
	}
	switch {
	case q.hasJustFailedAt(t):
		return "the client has just come back from there"
	case (!isSticky || d.isAwaited(q, t)) && d.closed(g, q.Visitor, t):
		return "the client was sent there and has not arrived"
	case on == onPolicy:
	case on == onLoad && q.isDroppingClients(t):
		return "its member has lately had far more than its turn of the new clients"
	case isSticky && d.even.Load() && g.busier(q, t, d.staleBefore()):
		return "its member is busier than the others, and <kz:rebalance.rate> is set"
	}
	return ""
}

// hasJustFailedAt reports whether the client has just failed to connect to t's member. A quick return to the balancer
// is no proof, because the client may be opening a second connection. So a return counts only if a probe of the member
// has failed too, or after more than maxReturns in a row. A member in q.Avoid always counts.
func (q *Query) hasJustFailedAt(t *Target) bool {
	n := q.Cookie.returned(&t.ids)
	isRefused := n > 0 && t.load.hasProbeFailed.Load()
	return isRefused || n > maxReturns || slices.Contains(q.Avoid, t.Member)
}
