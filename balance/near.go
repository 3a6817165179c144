package balance

import (
	"cmp"
	"math"
	"slices"
)

// PickNear is Pick for a client whose traffic passes through this member
// whatever the target. One that is served elsewhere costs a tunnel: this member
// as much as serving it, and the cluster double. So under Auto and Local the member
// serves it itself, and under Random and LeastConnections unless it is busier than the others.
func (d *Directory) PickNear(q *Query) (t *Target, ok bool) { return d.pick(q, true) }

// near returns this member's target if it may serve the client, else what the
// policy says.
func (d *Directory) near(g *group, q *Query) *Target {
	if q.Policy == RoundRobin || q.Policy == Weighted {
		return d.draw(g, q)
	}
	lo := slices.IndexFunc(g.targets, func(t *Target) bool { return t.Local })
	if lo < 0 {
		return d.draw(g, q)
	}
	hi := lo + 1
	for hi < len(g.targets) && g.targets[hi].Local {
		hi++
	}
	here := g.targets[lo+d.intn(hi-lo)]
	if !d.isEligible(g, q, here, onPolicy) {
		return d.drawOther(g, q, here)
	}
	if !d.keeps(g, q, here) {
		if t := d.drawOther(g, q, here); !q.isDroppingClients(t) {
			return t
		}
	}
	return here
}

// keeps reports whether the policy leaves a client here, where it has come.
func (d *Directory) keeps(g *group, q *Query, here *Target) bool {
	switch q.Policy {
	case Local:
		return true
	case Auto: // a member that asks clients to leave does not take them back
		return !d.even.Load() || d.NoLoadRelays.Load() || g.surplus() == 0 || !g.busier(q, here, d.staleBefore())
	}
	return !g.busier(q, here, d.staleBefore())
}

// busier reports whether the load of t's member exceeds the mean of all in g; see [exceedsMean].
func (g *group) busier(q *Query, t *Target, stale int64) bool {
	sum, n := g.total(q, stale)
	load := g.loadOf(t, stale)
	if t.Local && t.load.entryRole() == sharedEntry && g.sentElsewhere() >= firstRelays {
		// New clients that only replace others are no growth. The factor leaves room for chance.
		steady := uint64(t.load.earlier.Load()) + 2*uint64(t.load.left.Load())
		recent := min(load-min(load, steady), g.unseenGrowth(n))
		load, sum = load-recent, sum-min(sum, recent)
	}
	if t.Local && t.load.entryRole() != soleEntry {
		sum += g.unseenRelays(sum / n)
	}
	return exceedsMean(load, sum, n)
}

// exceedsMean reports whether load is more than an eighth above the mean of n loads that add up to sum. The margin leaves
// room for chance.
func exceedsMean[N int | uint64](load, sum, n N) bool { return 8*n*load > 9*sum }

// firstRelays is how many clients a member passes on before it allows for unseen growth. They tell the others that clients
// enter here too; see [Directory.NoteRelay]. Otherwise the member that relays first would get no relay, and go on alone.
const firstRelays = 4

// sentElsewhere returns how many clients this balancer has ever sent to the other members of g.
func (g *group) sentElsewhere() (n uint64) {
	for i, t := range g.targets {
		if !t.Local && (i == 0 || g.targets[i-1].Member != t.Member) {
			n += t.load.drawn.Load()
		}
	}
	return n
}

// blindGrowth is how many clients each member is assumed to gain at the start of a burst, before its samples show it.
const blindGrowth = 128

// unseenGrowth bounds what each of g's members may have gained that its last sample does not show. This member knows its own
// load at once, so it leaves that many of its latest clients out of a comparison. They span up to two samples.
func (g *group) unseenGrowth(members uint64) uint64 {
	var grown uint64
	for i, t := range g.targets {
		if !t.Local && (i == 0 || g.targets[i-1].Member != t.Member) {
			grown += uint64(t.load.grown.Load())
		}
	}
	return blindGrowth + 2*grown/max(members-1, 1)
}

// unseenRelays estimates the clients that other members have passed on since the last samples. Each one above the mean is
// assumed to do as this one does, or together they would overfill an empty member.
func (g *group) unseenRelays(mean uint64) uint64 {
	var busy, handed uint64
	for i, t := range g.targets {
		if !t.Local && (i == 0 || g.targets[i-1].Member != t.Member) {
			busy += truth(uint64(t.load.conns.Load()) > mean)
			handed += t.load.handed()
		}
	}
	return busy * handed
}

// Surplus is how many clients this member has above the mean of those that could
// take them from it, if that is more than an eighth, else 0. What the others have told is up
// to a second old, in which a crowd may have come to all alike: so the member's own count of
// a second ago counts if it is less.
func (d *Directory) Surplus() int {
	most := 0
	for _, p := range d.table.Load().pools {
		for i := range p.groups {
			most = max(most, p.groups[i].surplus())
		}
	}
	return most
}

// hasDraining reports whether a member of p is draining.
func (p *pool) hasDraining() bool {
	return slices.ContainsFunc(p.all, func(r ranked) bool { return r.standing == MemberDraining })
}

// DefersMove reports whether a client that still has its old connection should try again, in the hope of reaching another
// member: rebalancing is on, this member has more than its share, and the policy would keep the client here all the same.
// While a member drains, moves cannot wait.
func (d *Directory) DefersMove(q *Query) bool {
	t := d.table.Load()
	g := t.group(q, false)
	if q.Policy != Local || !d.even.Load() || g == nil || g.standing != Active || t.pools[q.Balancer].hasDraining() {
		return false
	}
	own, sum, n, least := 0, 0, 0, math.MaxInt32
	for _, t := range g.targets {
		conns := int(t.load.conns.Load())
		if sum, n, least = sum+conns, n+1, min(least, conns); t.Local {
			own = conns
		}
	}
	return own*n > sum && own > least+1 && exceedsMean(own, least, 1)
}

func (g *group) surplus() int {
	var own, sum, n int
	for i, t := range g.targets {
		if i > 0 && g.targets[i-1].Member == t.Member {
			continue
		}
		conns := int(t.load.conns.Load())
		if t.Local {
			conns = min(conns, int(t.load.earlier.Load()))
			own = conns
		}
		sum += conns
		n++
	}
	if g.standing != Active || !exceedsMean(own, sum, n) {
		return 0
	}
	return own - (sum+n-1)/n // rounded up, or a remainder of clients would be passed around forever
}

// drawOther is draw with the policy LeastConnections among the members other
// than here's, which serves the client if there is none.
func (d *Directory) drawOther(g *group, q *Query, here *Target) *Target {
	for range drawTries {
		if t := d.once(g, q, LeastConnections); t.Member != here.Member && d.isEligible(g, q, t, onLoad) {
			return t
		}
	}
	return d.scan(g, q, here)
}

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
	healthy, avoided := make([]*Target, 0, 8), make([]*Target, 0, 8)
	for _, r := range p.own {
		t := r.target
		switch {
		case !r.takesLocalClients(), t.class != q.Class, t.Secure != q.Secure, slices.Contains(q.Avoid, t.Member):
		case t.verdict(true).IsAvoided:
			avoided = append(avoided, t)
		default:
			healthy = append(healthy, t)
		}
	}
	candidates := healthy
	if len(healthy) == 0 {
		candidates = avoided
	}
	if len(candidates) == 0 {
		return nil, false
	}
	t = candidates[0]
	if q.Policy == Weighted {
		t = d.byWeight(candidates)
	}
	if q.Preview == 0 {
		t.load.drawn.Add(1)
	}
	return t, true
}

// LocalTarget returns this member's target with the given URI under a balancer URI, or nil if it is gone, disabled or
// draining. It is for a client that an earlier pick has given to that target, so it counts nothing and ignores verdicts.
func (d *Directory) LocalTarget(balancer, uri string) *Target {
	p := d.table.Load().pools[balancer]
	if p == nil {
		return nil
	}
	for _, r := range p.own {
		if r.target.URI == uri && r.takesLocalClients() {
			return r.target
		}
	}
	return nil
}

// takesLocalClients reports whether a target of this member may serve a client that has already connected to the member.
func (r ranked) takesLocalClients() bool { return r.target.exact && r.standing <= MemberFull }

// A member knows its own load at once, but that of the others only from periodic samples, so during a burst it seems
// busier than they are. [group.busier] corrects for this by assuming that the others have gained clients too. That
// would be wrong if nearly all clients entered the cluster at this member, as behind a floating IP address. The code
// below tells the two cases apart.

// An entryRole says whether this member is the only one at which new clients enter the cluster.
type entryRole uint32

const (
	unknownEntry entryRole = iota // Too few clients have connected to tell where they enter.
	soleEntry                     // Nearly all clients connect to this member first.
	sharedEntry                   // Clients also enter the cluster at other members.
)

const (
	// entryDecay is the factor by which the counts in [entryCounts] shrink in each tick that has new clients.
	entryDecay = 0.8
	// minEntryClients is how many recent clients must have entered the cluster, either here or elsewhere, before this
	// member decides whether it is the only entry point.
	minEntryClients = 8
	// soleEntryRatio is the ratio of clients entering elsewhere to clients entering here below which this member counts as
	// the only entry point.
	soleEntryRatio = 0.25
)

// entryRole returns what is known about where clients enter the cluster. It is set only in the local member's load.
func (l *load) entryRole() entryRole { return entryRole(l.entry.Load()) }

// entryCounts counts the recent clients by where they have entered the cluster. It is guarded by Directory.mu.
type entryCounts struct {
	// here and elsewhere count the clients that entered at this member and at all others. Both decay exponentially.
	here, elsewhere float64
	// unreported holds the numbers of clients that entered here in the last two ticks, newest first. They are counted with
	// that delay because the other members' reports for the same ticks may still be on their way.
	unreported [2]int64
}

// clientTotals holds a member's running totals as of the previous tick, from which the increase per tick is computed.
type clientTotals struct {
	// picked is the number of clients for which this balancer has chosen the member.
	picked uint64
	// attempts is the number of clients that the member reports for its services. It wraps around.
	attempts uint16
}

// updateEntryRole decides whether nearly all clients enter the cluster at this member. Clients that a member got
// without this balancer sending them must have entered elsewhere. The decision stands while no new clients connect.
// The caller must hold Directory.mu.
func (d *Directory) updateEntryRole() {
	var here, elsewhere int64
	for _, m := range d.members {
		now := clientTotals{m.load.drawn.Load(), m.total().Attempts}
		sent := int64(now.picked - m.lastTotals.picked)
		here += sent
		if m.reportsOutcomes() {
			elsewhere += max(int64(int16(now.attempts-m.lastTotals.attempts)), 0) - sent
		} else {
			elsewhere += int64(m.load.grown.Load())
		}
		m.lastTotals = now
	}
	e := &d.entries
	here, e.unreported = e.unreported[1], [2]int64{here, e.unreported[0]}
	self := d.members[d.o.SelfID]
	isIdle := here == 0 && elsewhere == 0
	if self == nil || isIdle {
		return
	}
	e.here = entryDecay*e.here + float64(here)
	e.elsewhere = entryDecay*e.elsewhere + float64(elsewhere)
	if e.here >= minEntryClients || e.elsewhere >= minEntryClients {
		role := sharedEntry
		if e.elsewhere < soleEntryRatio*e.here {
			role = soleEntry
		}
		self.load.entry.Store(uint32(role))
	}
}

// NoteRelay records that another member has relayed a client to this one. This proves that clients also enter the
// cluster elsewhere, sooner than the periodic load samples would. It is safe for concurrent use.
func (d *Directory) NoteRelay() {
	if own := d.ownLoad.Load(); own != nil {
		own.entry.CompareAndSwap(uint32(unknownEntry), uint32(sharedEntry))
	}
}

// reportsOutcomes reports whether m sends health reports for any of its services.
func (m *member) reportsOutcomes() bool {
	return slices.ContainsFunc(m.targets, func(t *Target) bool { return t.sessions.isReported.Load() })
}
