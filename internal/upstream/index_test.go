package upstream

import (
	"context"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// largePool returns an active pool whose backends have the given number of addresses each.
func largePool(t testing.TB, backends, addresses int, o Options) *Pool {
	var list []*Backend
	for i := range backends {
		var addrs []netip.AddrPort
		for j := range addresses {
			addrs = append(addrs, netip.AddrPortFrom(netip.IPv6Loopback(), uint16(1+i*addresses+j)))
		}
		list = append(list, &Backend{
			URI: strconv.Itoa(i), Addrs: func() []netip.AddrPort { return addrs },
			Probe: func(context.Context, netip.AddrPort) error { return nil },
		})
	}
	p := New(list, o, discard)
	p.Activate()
	t.Cleanup(p.Stop)
	return p
}

// choiceFor returns the choice that the next Acquire of l would begin.
func choiceFor(l *Lease) picker {
	c := picker{pool: l.pool.Pool, from: l.pool.current(), lease: *l, policy: l.pool.o.Policy}
	if c.policy == Hash && l.session.isNew() {
		c.policy = LeastConnections
	}
	return c
}

func wantChoiceOfFullScan(t *testing.T, l *Lease) {
	t.Helper()
	indexed, full := choiceFor(l), choiceFor(l)
	indexed.search()
	for i := range full.from.candidates {
		full.consider(i)
	}
	got, waits := indexed.result()
	if want, shouldWait := full.result(); got != want || waits != shouldWait {
		t.Fatalf("policy %d: got %+v, wait %v; a full scan gives %+v, wait %v", full.policy, got, waits, want, shouldWait)
	}
}

func TestIndexChoosesWhatAFullScanChooses(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(64) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { compareChoices(t, Policy(seed%4), rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func compareChoices(t *testing.T, policy Policy, rng *rand.Rand) {
	state, addresses := NewState(), 1+rng.IntN(8)
	reload := func() *Pool {
		o := Options{State: state, Policy: policy, Maximum: rng.IntN(4), Rate: 5 * rng.IntN(2), ActiveChecks: rng.IntN(2) == 0}
		o.DrainKeepsSessions, o.Sticky.Cookie = true, "id"
		for range (8 + rng.IntN(76)) / addresses {
			o.Weights = append(o.Weights, rng.IntN(5))
		}
		return largePool(t, len(o.Weights), addresses, o)
	}
	p, leases := reload(), make([]Lease, 1+rng.IntN(150))
	for range 1000 {
		e, l := p.Endpoints()[rng.IntN(len(p.Endpoints()))], &leases[rng.IntN(len(leases))]
		switch n := rng.IntN(200); {
		case n == 0:
			p = reload()
		case n < 10:
			p.health.markDown(e, connectionFailed, 0)
		case n < 40:
			p.recordCheck(e, nil)
			p.health.markUp(e)
		case n < 50:
			e.Backend.SetDrained(n < 42)
		case n < 60:
			time.Sleep(time.Duration(rng.IntN(900)) * time.Millisecond)
		case n < 70 && l.pool != nil:
			l.Migrate(&p.own)
		default:
			l.Release()
			*l = p.NewLease(Request{Key: rng.Uint64(), Pin: e.id * rng.Uint64N(2), NewSession: n%3 == 0, HealthyOnly: n%5 == 0})
			for wantChoiceOfFullScan(t, l); l.Acquire() == nil && rng.IntN(5) == 0; wantChoiceOfFullScan(t, l) {
				l.Skip(errOff)
			}
		}
	}
}

func TestSmallPoolRanksFewEndpointsForAPick(t *testing.T) {
	for _, policy := range []Policy{InOrder, RoundRobin, LeastConnections} {
		p := largePool(t, minIndexed-1, 1, Options{Policy: policy})
		leases, considered := make([]Lease, 50), 0
		const picks = 1000
		for i := range picks {
			l := &leases[i%len(leases)]
			l.Release()
			*l = p.NewLease(Request{})
			wantChoiceOfFullScan(t, l)
			c := choiceFor(l)
			c.search()
			considered += c.considered
			if err := l.Acquire(); err != nil {
				t.Fatal(err)
			}
		}
		if considered > 4*picks {
			t.Errorf("policy %d: %d endpoints were ranked for %d picks, want at most 4 for each", policy, considered, picks)
		}
	}
}

// The members of a mixed cluster must agree on this formula.
func TestHashOfALargePoolAgreesWithEarlierReleases(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	weights := rng.Perm(500)
	p := largePool(t, len(weights), 2, Options{Policy: Hash, Weights: weights})
	for range 1000 {
		l := p.NewLease(Request{Key: rng.Uint64()})
		var scores []float64
		for _, e := range p.Endpoints() {
			x := e.id ^ l.key
			x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
			x = (x ^ x>>27) * 0x94d049bb133111eb
			x ^= x >> 31
			scores = append(scores, -math.Log((float64(x>>11)+0.5)/(1<<53))/e.Backend.weight)
		}
		if want := p.Endpoints()[slices.Index(scores, slices.Min(scores))]; l.Acquire() != nil || l.Endpoint() != want {
			t.Fatalf("key %x: got %v, want %v", l.key, l.Endpoint(), want)
		}
	}
}

func TestChoiceAmongTenTimesTheEndpoints(t *testing.T) {
	steps := func(p *Pool) (n int) {
		for _, e := range p.Endpoints()[:len(p.Endpoints())/4] {
			if p.o.Policy != Hash || e.id%16 == 0 {
				p.health.markDown(e, connectionFailed, 0)
			}
		}
		leases := make([]Lease, 2*len(p.Endpoints()))
		for i := range 5000 {
			l := &leases[i%len(leases)]
			l.Release()
			*l = p.NewLease(Request{Key: uint64(i), NewSession: i%3 == 0})
			c := choiceFor(l)
			c.search()
			n += c.considered
			if err := l.Acquire(); err != nil {
				t.Fatal(err)
			}
		}
		if allocs := testing.AllocsPerRun(20, func() {
			p.resolvedUntil.Store(0)
			_ = leases[0].Acquire()
		}); allocs > 0 {
			t.Errorf("policy %d: a lease that checks the addresses takes %v allocations", p.o.Policy, allocs)
		}
		return n
	}
	for policy := range Hash + 1 {
		o := Options{Policy: policy}
		few, listed, named := steps(largePool(t, 100, 1, o)), steps(largePool(t, 1000, 1, o)), steps(largePool(t, 1, 1000, o))
		if max(listed, named) > 2*few {
			t.Errorf("policy %d: %d steps among 100 endpoints, %d among 1,000, %d behind one name", policy, few, listed, named)
		}
	}
}

func TestRankingIsExactAfterConcurrentLeases(t *testing.T) {
	for _, policy := range []Policy{InOrder, RoundRobin, LeastConnections} {
		p := largePool(t, 50, 1, Options{Policy: policy, Maximum: 2})
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				l := p.NewLease(Request{})
				for range 3000 {
					if err := l.Acquire(); err != nil {
						t.Error(err)
					}
				}
			})
		}
		clients.Wait()
		for range 100 {
			l := p.NewLease(Request{})
			wantChoiceOfFullScan(t, &l)
			_ = l.Acquire() // the last ones find the pool full
		}
	}
}

func BenchmarkLease(b *testing.B) {
	for policy, name := range []string{"in-order", "least-connections", "round-robin", "hash"} {
		for _, n := range []int{1, 30, 1000, 10000} {
			p := largePool(b, n, 1, Options{Policy: Policy(policy)})
			b.Run(name+"/"+strconv.Itoa(n), func(b *testing.B) {
				for key := uint64(0); b.Loop(); key++ {
					l := p.NewLease(Request{Key: key})
					_ = l.Acquire()
					l.Release()
				}
			})
		}
	}
}

// Clients test a pool's only endpoint. Once it has company they avoid it, so probes must take over.
func TestOnlyEndpointIsProbedWhenDNSAddsAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := largePool(t, 1, 1, Options{})
		first := p.Endpoints()[0]
		p.Start()
		p.health.markDown(first, connectionFailed, 0)
		time.Sleep(time.Minute)
		synctest.Wait()
		first.Backend.Addrs = func() []netip.AddrPort { return []netip.AddrPort{first.Addr, addrOf(0, 1)} }
		p.Endpoints()
		synctest.Wait()
		if !first.InRotation() {
			t.Error("the endpoint has recovered, but stays down")
		}
	})
}

// Steady garbage would keep an idle process from returning memory to the system.
func TestEvaluationOfAnIdleBackendDoesNotAllocate(t *testing.T) {
	p := largePool(t, 100, 2, Options{})
	if n := testing.AllocsPerRun(100, func() { p.Backends()[50].Evaluate(time.Now()) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
