package balance

import (
	"slices"
	"sync/atomic"
)

// A table is one immutable answer to every Pick until the next change.
type table struct {
	pools      map[string]*pool
	hasFailing bool // some target is avoided because it fails its clients
}

// A pool holds the targets of one balancer URI.
type pool struct {
	groups [2 * numClasses]group // for redirects
	near   [2 * numClasses]group // for clients that stay connected to this member
	all    []ranked
	own    []ranked // this member's targets
}

// A group holds the targets one client may be sent to: same class, same
// security, the best standing that there is. Targets of one member stand side
// by side.
type group struct {
	standing Standing
	targets  []*Target
	sums     []uint64       // running weights; nil when all are equal
	next     *atomic.Uint32 // round-robin position

	// Both are nil unless a verdict keeps new clients from some targets, but not from all.
	avoided []*Target // are missing in targets
	all     *group    // the group as it would be without verdicts
}

// withAvoided returns g as it would be without verdicts.
func (g *group) withAvoided() *group {
	if g.all != nil {
		return g.all
	}
	return g
}

type ranked struct {
	target   *Target
	standing Standing
}

// A Standing says whether new clients may be sent to a target. Up to [Unlinked] they may
// if there is none of a better standing.
type Standing uint8

// The standings.
const (
	Active         Standing = iota
	Failing                 // the member fails its clients, and another does not
	Unreached               // the clients that are redirected to the member do not arrive
	Suspect                 // there is doubt that the member takes clients
	Unlinked                // there is no connection to the member
	MemberFull              // the member has no room for another client
	MemberDraining          // the member takes no new clients
	MemberClosed            // the member starts or stops
	Disabled                // an operator wants it so
)

func (m *member) standing(t *Target) Standing {
	switch {
	case t.disabled:
		return Disabled
	case m.advert.State == Full:
		return MemberFull
	case m.advert.State == Draining:
		return MemberDraining
	case m.advert.State != Up:
		return MemberClosed
	case m.linkDown:
		return Unlinked
	case m.suspect:
		return Suspect
	case t.sessions.assessment.IsAvoided:
		return Failing
	case m.arrived.assessment.IsAvoided:
		return Unreached
	}
	return Active
}

// nearStanding is the standing for a client that is served here or relayed: this member has to reach t, and the client need not.
func (m *member) nearStanding(t *Target) Standing {
	st := m.standing(t)
	switch {
	case m.doors.blocks(t):
		return max(st, Suspect)
	case st == Unreached:
		return Active
	}
	return st
}

func groupIndex(c Class, secure bool) int {
	i := int(c) * 2
	if secure {
		i++
	}
	return i
}

func (t *table) group(q *Query, near bool) *group {
	p := t.pools[q.Balancer]
	if p == nil || q.Class >= numClasses {
		return nil
	}
	groups := &p.groups
	if near {
		groups = &p.near
	}
	g := &groups[groupIndex(q.Class, q.Secure)]
	if len(g.targets) == 0 && q.Class == HTTP { // a redirect leads to a ws address as well
		g = &groups[groupIndex(WS, q.Secure)]
	}
	if len(g.targets) == 0 {
		return nil
	}
	return g
}

// swap builds the table of the present state and publishes it. Held lock: mu.
func (d *Directory) swap() {
	t := &table{pools: make(map[string]*pool, len(d.table.Load().pools))}
	var seen map[reference]Standing
	if d.shared > 0 {
		seen = make(map[reference]Standing)
	}
	sharers := d.bestSharedOffers()
	for _, id := range d.order {
		m := d.members[id]
		for _, tg := range m.targets {
			p, ref, st := t.pool(d, tg.balancer), reference{tg.balancer, tg.URI}, m.standing(tg)
			t.hasFailing = t.hasFailing || st == Failing
			if tg.Local {
				p.own = append(p.own, ranked{tg, st})
			}
			if s, isShared := sharers[ref]; !isShared || s.target == tg {
				p.addNear(tg, m.nearStanding(tg))
			}
			if seen != nil {
				if best, ok := seen[ref]; ok && best <= st {
					continue
				}
				seen[ref] = st
			}
			p.add(tg, st)
		}
	}
	for _, p := range t.pools {
		p.finish()
	}
	d.table.Store(t)
	d.picks.tables.Add(1)
}

// pool returns the pool of a balancer URI, which it makes if necessary.
func (t *table) pool(d *Directory, balancer string) *pool {
	p := t.pools[balancer]
	if p == nil {
		p = new(pool)
		p.all = make([]ranked, 0, len(d.order))
		t.pools[balancer] = p
		position := d.position(balancer)
		for i := range p.groups {
			p.groups[i].next, p.near[i].next = position, position
		}
	}
	return p
}

func (p *pool) add(t *Target, st Standing) {
	p.all = append(p.all, ranked{t, st})
	if t.exact && st <= Unlinked {
		p.groups[groupIndex(t.class, t.Secure)].add(t, st)
	}
}

func (p *pool) addNear(t *Target, st Standing) {
	if t.exact && st <= Unlinked {
		p.near[groupIndex(t.class, t.Secure)].add(t, st)
	}
}

// add adds a target, unless g has some of a better standing. An avoided one counts as active until [group.finish].
func (g *group) add(t *Target, st Standing) {
	if st == Failing || st == Unreached {
		g.avoided, st = append(g.avoided, t), Active
	}
	switch {
	case g.targets == nil:
		g.standing = st
	case st > g.standing:
		return
	case st < g.standing:
		g.standing = st
		g.targets = g.targets[:0]
	}
	g.targets = append(g.targets, t)
}

func (d *Directory) position(balancer string) *atomic.Uint32 {
	n := d.next[balancer]
	if n == nil {
		n = new(atomic.Uint32)
		d.next[balancer] = n
	}
	return n
}

func (p *pool) finish() {
	for i := range p.groups {
		p.groups[i].finish()
		p.near[i].finish()
	}
}

// finish takes the avoided targets out of g, unless that leaves none.
func (g *group) finish() {
	g.sumWeights()
	if len(g.avoided) == 0 || len(g.avoided) == len(g.targets) {
		g.avoided = nil
		return
	}
	g.all = &group{standing: g.standing, targets: g.targets, sums: g.sums, next: new(atomic.Uint32)} // a client may take a turn in both
	g.targets = slices.DeleteFunc(slices.Clone(g.targets), func(t *Target) bool { return slices.Contains(g.avoided, t) })
	g.sums = nil
	g.sumWeights()
}

func (g *group) sumWeights() {
	if !slices.ContainsFunc(g.targets, func(t *Target) bool { return t.weight != g.targets[0].weight }) {
		return
	}
	g.sums = make([]uint64, len(g.targets))
	var sum uint64
	for i, t := range g.targets {
		sum += uint64(t.weight)
		g.sums[i] = sum
	}
}
