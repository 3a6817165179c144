package balance

import "slices"

// Evidence against a target applies in two steps. What holds for all clients is built into the table (table.go): a group
// has only the targets of the best standing, and lists those that a verdict avoids separately. What depends on the client
// is in this file, and a pick asks [Directory.isEligible] about each target that it considers.

// A basis is the reason why a pick considers a target. It decides which evidence counts.
type basis uint8

const (
	onPolicy     basis = iota // The policy or the client's address leads there.
	onLoad                    // The target is to relieve this member.
	onCookie                  // The affinity cookie of a client that will be redirected names the target's member.
	onNearCookie              // The cookie of a client that stays connected to this member does.
)

func cookieBasis(near bool) basis {
	if near {
		return onNearCookie
	}
	return onCookie
}

// isEligible reports whether the client of q may be sent to t, one of the targets of g.
func (d *Directory) isEligible(g *group, q *Query, t *Target, on basis) bool {
	return d.whyIneligible(g, q, t, on) == ""
}

// whyIneligible says why the client of q should not be sent to t. It is empty if the client may go there.
func (d *Directory) whyIneligible(g *group, q *Query, t *Target, on basis) string {
	isSticky := on >= onCookie
	if isSticky {
		near := on == onNearCookie
		v := t.verdict(near)
		isOptional := near && q.Affinity == ByFreeCookie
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
	case q.isBack(t):
		return "the client has just come back from there"
	case (!isSticky || d.isAwaited(q, t)) && d.closed(g, q.Visitor, t):
		return "the client was sent there and has not arrived"
	case on == onPolicy:
	case on == onLoad && q.isOverShare(t):
		return "its member has lately had far more than its turn of the new clients"
	case isSticky && d.even.Load() && g.busier(q, t, d.staleBefore()):
		return "its member is busier than the others, and <kz:rebalance.rate> is set"
	}
	return ""
}

// isBack reports whether the client was at t's member moments ago and did not get in. Most clients that return so soon
// open a second connection, or had a short one. So it takes a failed probe of the member, or many returns in a row.
func (q *Query) isBack(t *Target) bool {
	n := q.Cookie.returned(&t.ids)
	isRefused := n > 0 && t.load.hasProbeFailed.Load()
	return isRefused || n > maxReturns || slices.Contains(q.Avoid, t.Member)
}
