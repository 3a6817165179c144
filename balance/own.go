package balance

import (
	"cmp"
	"slices"
)

// PickOwn is [Directory.PickNear] for a client that cannot be relayed, even if this member advertises [Full]. It returns
// this member's target, or false if there is none or the client's affinity names another member.
func (d *Directory) PickOwn(q *Query) (t *Target, ok bool) {
	table := d.table.Load()
	p := table.pools[q.Balancer]
	if p == nil {
		return nil, false
	}
	if g := table.group(q, true); g != nil {
		if bound := cmp.Or(d.byCookie(g, q, true), d.byAddress(g, q)); bound != nil && !bound.Local {
			return nil, false
		}
	}
	for _, r := range p.own {
		t := r.target
		if t.exact && r.standing <= MemberFull && t.class == q.Class && t.Secure == q.Secure && !slices.Contains(q.Avoid, t.Member) {
			if !q.Counted && q.Preview == 0 {
				t.load.drawn.Add(1)
			}
			return t, true
		}
	}
	return nil, false
}
