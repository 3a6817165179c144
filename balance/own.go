package balance

import (
	"cmp"
	"slices"
)

// PickLocal chooses a target on this member, for a client that can be neither redirected nor relayed. It reports false
// if there is none, or if the client's affinity names another member. Unlike [Directory.PickNear], it succeeds while
// this member advertises [Full], because this very client may have taken the last free slot.
func (d *Directory) PickLocal(q *Query) (t *Target, ok bool) {
	table := d.table.Load()
	p := table.pools[q.Balancer]
	if p == nil {
		return nil, false
	}
	if g := table.group(q, true); g != nil {
		sticky := cmp.Or(d.byCookie(g, q, true), d.byAddress(g, q))
		if sticky != nil && !sticky.Local {
			return nil, false
		}
	}
	for _, r := range p.own {
		t := r.target
		isEligible := t.exact && r.standing <= MemberFull
		matchesProtocol := t.class == q.Class && t.Secure == q.Secure
		if isEligible && matchesProtocol && !slices.Contains(q.Avoid, t.Member) {
			if !q.Counted && q.Preview == 0 {
				t.load.drawn.Add(1)
			}
			return t, true
		}
	}
	return nil, false
}
