package balance

import (
	"bytes"
	"crypto/sha256"
	"math/bits"
	"net/netip"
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
	ByCookie          AffinityMode = iota // follow the cookie; the zero value, but the option defaults to ByFreeCookie
	NoAffinity                            // every request on its own
	ByCookieOrAddress                     // cookie, else rendezvous hash of the client's prefix
	ByFreeCookie                          // cookie, but not where obeying it takes a tunnel
)

// A Query is what a balancer knows about one client. It is only read, may be
// reused, and need not outlive the call.
type Query struct {
	Balancer     string // the matched accept URI of the balancer
	Secure       bool   // the client speaks TLS
	Class        Class
	Policy       Policy
	Affinity     AffinityMode
	Cookie       Cookie     // what [Affinity.Read] found
	Client       netip.Addr // see [Directory.NeedsAddress]; the zero value means unknown
	Avoid        []string   // members to pass over while there is another
	Visitor      Visitor    // of a client that will be redirected; 0: unknown
	IsPlain      bool       // an HTTP request, whose cookie is not renewed each time
	MayNotArrive bool       // it may follow no redirect, or its member reports no arrival, so it is not awaited there
	IsMoving     bool       // it still has its old connection

	// Preview is 0 for a client. Else it only shows where the Preview-th one from now would be
	// sent: nothing is counted, no turn is taken.
	Preview uint32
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
	if q.Preview > 0 {
		return d.choose(g.ahead(q.Preview-1), q, near), true
	}
	since := d.picks.begin()
	t = d.choose(g, q, near)
	if q.claimControl(t, near) {
		t = d.scan(g, q, t)
	}
	if near {
		q.noteAttempt(t)
	}
	d.picks.end(since)
	t.load.drawn.Add(1)
	return t, true
}

// choose tries the client's cookie first, which may also lead to an avoided target.
func (d *Directory) choose(g *group, q *Query, near bool) *Target {
	if t := d.byCookie(g, q, near); t != nil {
		return t
	}
	if g.all != nil {
		return d.pickAvoidingUnhealthy(g, q, near)
	}
	return d.place(g, q, near)
}

// place chooses one of g's targets for a client that no cookie leads anywhere.
func (d *Directory) place(g *group, q *Query, near bool) *Target {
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

// byCookie returns the target that the client's cookie asks for, or nil.
func (d *Directory) byCookie(g *group, q *Query, near bool) *Target {
	if q.Affinity == NoAffinity {
		return nil
	}
	for i := range q.Cookie.n {
		// An avoided target is chosen only if its member has no other.
		t := d.ofMember(g, q, &q.Cookie.found[i])
		if t == nil && g.all != nil {
			t = d.ofMember(g.all, q, &q.Cookie.found[i])
		}
		if t != nil && d.isEligible(g, q, t, cookieBasis(near)) {
			return t
		}
	}
	return nil
}

// ofMember returns one of g's targets on the member with the given cookie id, or nil.
func (d *Directory) ofMember(g *group, q *Query, id *cookieID) *Target {
	lo, hi := g.find(id)
	if lo == hi {
		return nil
	}
	if q.Policy == Weighted {
		return d.byWeight(g.targets[lo:hi])
	}
	return g.targets[lo+d.intn(hi-lo)]
}

// byWeight draws one of the targets of a single member in proportion to their weights.
func (d *Directory) byWeight(targets []*Target) *Target {
	chosen, sum := targets[0], int(targets[0].weight)
	for _, t := range targets[1:] {
		sum += int(t.weight)
		if d.intn(sum) < int(t.weight) {
			chosen = t
		}
	}
	return chosen
}

// byAddress returns the target that the client's address asks for, or nil.
func (d *Directory) byAddress(g *group, q *Query) *Target {
	if q.Affinity == ByCookieOrAddress && q.Client.IsValid() {
		return d.rendezvous(g, q)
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

// draw applies the policy, and overrules one that keeps choosing targets that are not eligible.
func (d *Directory) draw(g *group, q *Query) *Target {
	for range drawTries {
		if t := d.once(g, q, q.Policy); len(g.targets) == 1 || d.isEligible(g, q, t, onPolicy) {
			return t
		}
	}
	return d.scan(g, q, nil)
}

const drawTries = 8

// scan searches from a random position for an eligible target that is not
// on last's member. When there is none it returns last, or a random target if
// last is nil.
func (d *Directory) scan(g *group, q *Query, last *Target) *Target {
	n := len(g.targets)
	first := d.intn(n)
	for i := range n {
		t := g.targets[(first+i)%n]
		if d.isEligible(g, q, t, onPolicy) && (last == nil || t.Member != last.Member) {
			return t
		}
	}
	if last != nil {
		return last
	}
	return g.targets[first]
}

func (d *Directory) once(g *group, q *Query, p Policy) *Target {
	n := len(g.targets)
	switch {
	case p == RoundRobin:
		return g.targets[(g.next.Add(1)-1)%uint32(n)]
	case n > 1 && (p == LeastConnections || d.even.Load() && (p == Random || p == Auto)):
		i := d.intn(n)
		j := (i + 1 + d.intn(n-1)) % n
		return d.lighter(g, q, g.targets[i], g.targets[j])
	case p == Weighted && g.sums != nil:
		at := uint64(d.intn(int(g.sums[n-1])))
		return g.targets[sort.Search(n, func(i int) bool { return g.sums[i] > at })]
	}
	return g.targets[d.intn(n)]
}

// lighter returns a unless b has less load, and load may prefer it.
func (d *Directory) lighter(g *group, q *Query, a, b *Target) *Target {
	if stale := d.staleBefore(); g.loadOf(b, stale) < g.loadOf(a, stale) && !q.isDroppingClients(b) {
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

// rendezvous returns the target whose member scores highest for the client's
// network prefix, passing over members that hold more than 1.25 times their
// even share: one NAT must not overload a member. nil when
// the balancer has no keys.
func (d *Directory) rendezvous(g *group, q *Query) *Target {
	var buf [16]byte
	prefix := appendPrefix(buf[:0], q.Client)
	stale := d.staleBefore()
	bound := g.bound(q, stale)
	var best *Target
	var top [sha256.Size]byte
	for pass := 0; pass < 2 && best == nil; pass++ {
		for i, t := range g.targets {
			again := i > 0 && g.targets[i-1].Member == t.Member
			if again || t.ids.aff == nil || !d.isEligible(g, q, t, onPolicy) {
				continue
			}
			// The second pass answers when every member allowed is over the bound.
			if pass == 0 && g.loadOf(t, stale) >= bound {
				continue
			}
			if s := t.ids.aff.score(t.name, prefix); best == nil || bytes.Compare(s[:], top[:]) > 0 {
				best, top = t, s
			}
		}
	}
	return best
}

// bound is the load no member may pass: 1.25 times the mean over members,
// the client at hand included, rounded up.
func (g *group) bound(q *Query, stale int64) uint64 {
	sum, n := g.total(q, stale)
	return ((sum+1)*5 + 4*n - 1) / (4 * n)
}

// total is the load of all members together, and their number, which is at least 1. It leaves out those that load must not
// prefer, whose emptiness would make the others seem busy.
func (g *group) total(q *Query, stale int64) (sum, members uint64) {
	for i, t := range g.targets {
		if (i == 0 || g.targets[i-1].Member != t.Member) && !q.isDroppingClients(t) {
			sum += g.loadOf(t, stale)
			members++
		}
	}
	return sum, max(members, 1)
}

// appendPrefix appends the bytes of the client's prefix: all of an IPv4
// address, the first 64 bits of an IPv6 address.
func appendPrefix(dst []byte, a netip.Addr) []byte {
	a = a.Unmap()
	if a.Is4() {
		b := a.As4()
		return append(dst, b[:]...)
	}
	b := a.As16()
	return append(dst, b[:8]...)
}
