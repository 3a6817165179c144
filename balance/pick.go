package balance

import (
	"math/bits"
	"net/netip"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Policy is how a client without affinity gets its target.
type Policy uint8

// The policies of option balancer.policy.
const (
	Random           Policy = iota // uniform over targets, as KAAZING Gateway
	RoundRobin                     // one after the other, counted by this balancer
	LeastConnections               // the less loaded of two random choices
	Weighted                       // random in proportion to the entries' weights
	Local                          // this member while it takes clients, else Random
	Auto                           // who is redirected is spread as by Random; all others stay at this member
)

// AffinityMode is option balancer.affinity.
type AffinityMode uint8

// The affinity modes.
const (
	ByCookie          AffinityMode = iota // default
	NoAffinity                            // every request on its own
	ByCookieOrAddress                     // cookie, else rendezvous hash of the client's prefix
	ByFreeCookie                          // cookie, but not where obeying it takes a tunnel
)

// A Query is what a balancer knows about one client. It is only read, may be
// reused, and need not outlive the call.
type Query struct {
	Balancer string // the matched accept URI of the balancer
	Secure   bool   // the client speaks TLS
	Class    Class
	Policy   Policy
	Affinity AffinityMode
	Cookie   Cookie     // what [Affinity.Read] found
	Client   netip.Addr // for ByCookieOrAddress, and see Directory.HasDoubts; the zero value means unknown
	Avoid    []string   // members to pass over while there is another
	Visitor  Visitor    // of a client that will be redirected; 0: unknown
	IsPlain  bool       // an HTTP request, whose arrival no member reports
	Counted  bool       // an earlier pick has given the client to this member

	// Trial is 0 for a client. Else it only shows where the Trial-th one from now would be
	// sent: nothing is counted, no turn is taken.
	Trial uint32
}

// Pick chooses a target, or reports false when no live member offers one.
// Members that are not up are never chosen; suspect ones only when no other is
// left, and those without link only when there is nothing else at all. It does
// not lock or allocate and is safe for any goroutine.
func (d *Directory) Pick(q *Query) (t *Target, ok bool) { return d.pick(q, false) }

func (d *Directory) pick(q *Query, near bool) (t *Target, ok bool) {
	g := d.table.Load().group(q, near)
	if g == nil {
		return nil, false
	}
	if q.Trial > 0 {
		return d.choose(g.ahead(q.Trial-1), q, near), true
	}
	since := d.picks.begin()
	t = d.choose(g, q, near)
	d.picks.end(since)
	if !q.Counted || !t.Local {
		t.load.drawn.Add(1)
	}
	return t, true
}

func (d *Directory) choose(g *group, q *Query, near bool) *Target {
	if t := g.overrule(q); t != nil {
		return t
	}
	if !near || q.Affinity != ByFreeCookie {
		if t := d.byCookie(g, q); t != nil {
			return t
		}
	}
	if t := g.takeTrial(q); t != nil {
		return t
	}
	if t := d.byAddress(g, q); t != nil {
		return t
	}
	if near || q.Policy == Local {
		return d.near(g, q)
	}
	return d.draw(g, q)
}

// ahead is a copy of g as it will be n turns from now.
func (g *group) ahead(n uint32) *group {
	c := *g
	c.next = new(atomic.Uint32)
	c.next.Store(g.next.Load() + n)
	return &c
}

// avoided reports whether the client is to be sent elsewhere than to t's member if there is another.
func (d *Directory) avoided(g *group, q *Query, t *Target) bool {
	return q.hasFailedAt(t) || d.hasMissed(g, q, t)
}

// hasMissed reports whether the client was at t's member moments ago and did not get in. That does
// not count when the member is known to take clients: then the client opens a
// second connection, or had a short one.
func (d *Directory) hasMissed(g *group, q *Query, t *Target) bool {
	n := q.Cookie.returned(&t.ids)
	return n > maxReturns || n > 0 && !d.Admits(t) || slices.Contains(q.Avoid, t.Member) || q.Visitor != 0 && d.closed(g, q.Visitor, t)
}

// Admits reports whether clients get in at t's member for all we know.
func (d *Directory) Admits(t *Target) bool {
	return t.Local || t.load.openUntil.Load() > monotonic.Nanos(d.o.now())
}

// byCookie returns the target that the client's cookie asks for, or nil.
func (d *Directory) byCookie(g *group, q *Query) *Target {
	// A member in doubt is not eligible through a cookie.
	if q.Affinity != NoAffinity && g.standing == Active {
		for i := range q.Cookie.n {
			lo, hi := g.find(&q.Cookie.found[i])
			if lo == hi || d.avoided(g, q, g.targets[lo]) || q.isUnboundFrom(g.targets[lo]) ||
				d.even.Load() && g.busier(g.targets[lo], d.staleBefore()) {
				continue
			}
			return g.targets[lo+d.intn(hi-lo)]
		}
	}
	return nil
}

// byAddress returns the target that the client's address asks for, or nil.
func (d *Directory) byAddress(g *group, q *Query) *Target {
	if q.Affinity == ByCookieOrAddress && q.Client.IsValid() {
		if t := d.rendezvous(g, q); t != nil && !q.isUnboundFrom(t) {
			return t
		}
	}
	return nil
}

// find returns the range of targets of the member with the given cookie id.
func (g *group) find(id *cookieID) (lo, hi int) {
	for lo < len(g.targets) && !g.targets[lo].ids.has(id) {
		lo++
	}
	for hi = lo; hi < len(g.targets) && g.targets[hi].ids.has(id); {
		hi++
	}
	return lo, hi
}

// draw applies the policy, and overrules one that keeps choosing members to avoid. Bad clients raise doubts about healthy
// members, so a doubt gives a leaky target no extra turn.
func (d *Directory) draw(g *group, q *Query) *Target {
	turn := d.once(g, q.Policy)
	if len(g.targets) == 1 || !d.avoided(g, q, turn) {
		return turn
	}
	for range drawTries - 1 {
		if t := d.once(g, q.Policy); !t.isLeaky() && !d.avoided(g, q, t) {
			return t
		}
	}
	if t := d.scan(g, q, nil); !t.isLeaky() || turn.isLeaky() || d.hasMissed(g, q, turn) {
		return t
	}
	return turn
}

const drawTries = 8

// scan searches from a random position for a target that is neither avoided nor
// of last's member. When there is none it returns last, or a random target if
// last is nil.
func (d *Directory) scan(g *group, q *Query, last *Target) *Target {
	n := len(g.targets)
	first := d.intn(n)
	for i := range n {
		t := g.targets[(first+i)%n]
		if !d.avoided(g, q, t) && (last == nil || t.Member != last.Member) {
			return t
		}
	}
	if last != nil {
		return last
	}
	return g.targets[first]
}

func (d *Directory) once(g *group, p Policy) *Target {
	n := len(g.targets)
	switch {
	case p == RoundRobin:
		return g.targets[(g.next.Add(1)-1)%uint32(n)]
	case n > 1 && (p == LeastConnections || d.even.Load() && (p == Random || p == Auto)):
		i := d.intn(n)
		j := (i + 1 + d.intn(n-1)) % n
		return d.lighter(g, g.targets[i], g.targets[j])
	case p == Weighted && g.sums != nil:
		at := uint64(d.intn(int(g.sums[n-1])))
		return g.targets[sort.Search(n, func(i int) bool { return g.sums[i] > at })]
	}
	return g.targets[d.intn(n)]
}

// lighter returns a unless b has less load, and keeps its clients.
func (d *Directory) lighter(g *group, a, b *Target) *Target {
	if stale := d.staleBefore(); !b.mayBeLeaky() && (g.loadOf(b, stale) < g.loadOf(a, stale) || a.skipsTurns()) {
		return b
	}
	return a
}

// loadTTL is the age at which a member's connection count is no longer
// believed and the mean of the others takes its place.
const loadTTL = 5 * time.Second

// staleBefore is the monotonic time in nanoseconds before which samples are not believed.
func (d *Directory) staleBefore() int64 { return monotonic.Nanos(d.o.now().Add(-loadTTL)) }

// loadOf is the member's sampled count, or the mean of the believable ones when
// its own is stale, plus the clients sent there since.
func (g *group) loadOf(t *Target, stale int64) uint64 {
	n := uint64(t.load.conns.Load())
	if t.load.sampled.Load() < stale {
		n = g.mean(stale)
	}
	return n + t.load.handed()
}

func (g *group) mean(stale int64) uint64 {
	var sum, n uint64
	for _, t := range g.targets {
		if t.load.sampled.Load() >= stale {
			sum += uint64(t.load.conns.Load())
			n++
		}
	}
	if n == 0 {
		return 0
	}
	return sum / n
}

// intn returns a uniform number in [0, n): the high word of a product, whose
// bias for these n is below 2^-32.
func (d *Directory) intn(n int) int {
	hi, _ := bits.Mul64(d.o.rand(), uint64(n))
	return int(hi)
}
