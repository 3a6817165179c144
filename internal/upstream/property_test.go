package upstream

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	numBackends  = 4
	addrsPerName = 3
)

// A world is a pool whose servers, DNS records and clients a seeded generator controls.
type world struct {
	*Pool
	t      *testing.T
	rand   *rand.Rand
	loop   loop
	posted atomic.Bool // to loop

	mu      sync.Mutex // guards what follows, which probes read
	records [numBackends][]netip.AddrPort
	stopped map[netip.AddrPort]bool

	clients []*client
	seen    map[*endpointState]*Endpoint
	healthy []*Endpoint // before the present event
}

// A client is a request that waits, connects or is connected.
type client struct {
	lease Lease
	user  *user // nil without sticky sessions
	state int
}

const (
	waiting = iota
	connecting
	connected
	gone
)

// A user is a browser with a session. Its servers set the session cookie once, and never again.
type user struct {
	cookies map[string]string
	server  netip.AddrPort
	backend *Backend
	busy    bool
}

func addrOf(backend, i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(backend), byte(i)}), 80)
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), stopped: map[netip.AddrPort]bool{}, seen: map[*endpointState]*Endpoint{}}
	o := Options{Accepts: accepts, Policy: Policy(seed % 4), Sticky: Sticky{Cookie: "sid"}, Maximum: w.rand.IntN(2) * 3, ActiveChecks: w.rand.IntN(2) == 0}
	var backends []*Backend
	for i := range numBackends {
		w.records[i] = []netip.AddrPort{addrOf(i, 0)}
		o.Weights = append(o.Weights, max(w.rand.IntN(4), 1-i))
		backends = append(backends, &Backend{
			URI: fmt.Sprint(i),
			Addrs: func() []netip.AddrPort {
				w.mu.Lock()
				defer w.mu.Unlock()
				return w.records[i]
			},
			Probe: func(_ context.Context, addr netip.AddrPort) error { return w.dial(addr) },
		})
	}
	w.Pool = New(backends, o, discard)
	w.Start()
	t.Cleanup(w.Stop)
	return w
}

func (w *world) dial(addr netip.AddrPort) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped[addr] {
		return errOff
	}
	return nil
}

// disturb stops or starts a server, drains or undrains a backend, or changes a DNS record.
func (w *world) disturb() {
	i := w.rand.IntN(numBackends)
	if w.rand.IntN(3) == 0 {
		w.Backends()[i].SetDrained(w.rand.IntN(3) == 0)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.rand.IntN(2) == 0 {
		w.stopped[addrOf(i, w.rand.IntN(addrsPerName))] = w.rand.IntN(2) == 0
		return
	}
	w.records[i] = nil
	for _, n := range w.rand.Perm(addrsPerName)[:w.rand.IntN(addrsPerName+1)] {
		w.records[i] = append(w.records[i], addrOf(i, n))
	}
}

// reload replaces the pool. Connected clients migrate as in a proxy, and the others follow by themselves.
func (w *world) reload() {
	old := w.Pool
	var backends []*Backend
	for _, b := range old.Backends() {
		backends = append(backends, &Backend{URI: b.URI, Addrs: b.Addrs, Probe: b.Probe})
	}
	w.Pool = New(backends, old.o, discard)
	w.t.Cleanup(w.Stop)
	w.Activate()
	for _, c := range w.clients {
		if c.state == connected {
			c.lease.Migrate(&w.own)
		}
	}
	old.Stop()
	w.Start()
}

func (w *world) arrive(u *user) {
	c, request := &client{}, Request{}
	if w.o.Policy == Hash {
		if u.busy {
			return
		}
		var pairs []string
		for name, value := range u.cookies {
			pairs = append(pairs, name+"="+value)
		}
		request = w.o.Sticky.RequestOf(netip.IPv6Loopback(), &session.Request{Fields: []http1.Field{{Name: []byte("Cookie"), Value: []byte(strings.Join(pairs, "; "))}}})
		c.user, u.busy = u, true
	}
	request.HealthyOnly = w.rand.IntN(4) == 0
	c.lease = w.NewLease(request)
	w.clients = append(w.clients, c)
	w.onAcquired(c, c.lease.Acquire())
}

func (w *world) onAcquired(c *client, err error) {
	switch {
	case errors.Is(err, ErrBusy):
		c.state = waiting
		c.lease.Admission().Wait(time.Now().Add(3*time.Second), w.post, func(err error) { w.onAcquired(c, err) })
	case err != nil:
		w.leave(c)
	default:
		c.state, w.seen[c.lease.endpoint.endpointState] = connecting, c.lease.endpoint
		if c.lease.Backend().Drained() {
			w.t.Fatalf("a client got the drained backend %s", c.lease.Backend().URI)
		}
		w.checkSticky(c)
	}
}

// checkSticky fails if a user was sent away from a server that was and is in the DNS, not drained, and up. A backup
// only stands in.
func (w *world) checkSticky(c *client) {
	u := c.user
	if u == nil || u.backend == nil || u.backend.isBackup() || c.lease.Endpoint().Addr == u.server {
		return
	}
	own := find(w.Endpoints(), u.backend, u.server)
	if slices.Contains(w.healthy, own) && !u.backend.Drained() && !own.isDown() && !c.lease.retry.hasFailed(own) {
		w.t.Fatalf("a user of %v was sent to %v", u.server, c.lease.Endpoint().Addr)
	}
}

// advance ends the connection attempt of c, or has it leave.
func (w *world) advance(c *client) {
	if c.state != connecting || w.rand.IntN(8) == 0 {
		w.leave(c)
		return
	}
	if err := w.dial(c.lease.Endpoint().Addr); err != nil {
		c.lease.Fail(err)
		w.onAcquired(c, c.lease.Acquire())
		return
	}
	c.lease.Connected(0)
	c.state = connected
	if u := c.user; u != nil {
		set := c.lease.FailoverCookie()
		if u.backend == nil {
			u.cookies["sid"], set = fmt.Sprint(w.rand.Uint64()), string(c.lease.AffinityCookieFor([]byte("sid=")))
		}
		if name, value, ok := strings.Cut(set, "="); ok {
			u.cookies[name] = value
		}
		u.server, u.backend = c.lease.Endpoint().Addr, c.lease.Backend()
	}
}

func (w *world) leave(c *client) {
	for range 1 + w.rand.IntN(2) {
		c.lease.Release()
	}
	c.state = gone
	if c.user != nil {
		c.user.busy = false
	}
}

func (w *world) post(fn func()) bool {
	defer w.posted.Store(true)
	return w.loop.Post(fn)
}

// settle delivers what the queue has decided, until neither it nor the health checker has anything left to do.
func (w *world) settle() {
	synctest.Wait()
	endpoints := w.Endpoints() // first, because a new address wakes the health checker, whose probe may serve waiters
	for synctest.Wait(); w.posted.Swap(false); synctest.Wait() {
		w.loop.Turn()
	}
	w.clients = slices.DeleteFunc(w.clients, func(c *client) bool { return c.state == gone })
	w.healthy = slices.DeleteFunc(slices.Clone(endpoints), func(e *Endpoint) bool { return e.isDown() })
}

// checkCounts compares the pool's counters with what the clients hold.
func (w *world) checkCounts() {
	leases, conns, waiters := map[*endpointState]int{}, map[*BackendState]int64{}, 0
	for _, c := range w.clients {
		switch c.state {
		case waiting:
			waiters++
		case connected:
			conns[c.lease.Backend().BackendState]++
			fallthrough
		case connecting:
			leases[c.lease.endpoint.endpointState]++
		}
	}
	byAddr := map[netip.AddrPort]int{}
	for state, e := range w.seen {
		byAddr[e.Addr] += e.Leases()
		if e.Leases() != leases[state] || w.o.Maximum > 0 && byAddr[e.Addr] > w.o.Maximum {
			w.t.Fatalf("%v counts %d leases, clients hold %d; the maximum is %d", e.Addr, byAddr[e.Addr], leases[state], w.o.Maximum)
		}
	}
	for _, b := range w.Backends() {
		if n := b.Summary().Connections; n != conns[b.BackendState] {
			w.t.Fatalf("backend %s counts %d connections, clients hold %d", b.URI, n, conns[b.BackendState])
		}
	}
	if w.Waiting() != waiters {
		w.t.Fatalf("the queue has %d waiters, want %d", w.Waiting(), waiters)
	}
}

// checkShares heals the world, and compares what each endpoint gets from then on with its weight.
func (w *world) checkShares() {
	w.mu.Lock()
	clear(w.stopped)
	for i := range numBackends {
		w.records[i] = []netip.AddrPort{addrOf(i, 0), addrOf(i, 1)}
	}
	w.mu.Unlock()
	for _, b := range w.Backends() {
		b.SetDrained(false)
	}
	time.Sleep(resolveInterval)
	w.Endpoints()
	time.Sleep(defaultMaxBackoff + maxPause + time.Second)
	const clients = 4000
	got, total := map[*Endpoint]float64{}, 0.0
	for range clients {
		l := w.NewLease(Request{Key: w.rand.Uint64()})
		if err := l.Acquire(); err != nil {
			w.t.Fatal(err)
		}
		got[l.Endpoint()]++
		l.Release()
	}
	for _, e := range w.Endpoints() {
		total += e.Backend.weight
	}
	for i, e := range w.Endpoints() {
		want := clients * e.Backend.weight / total
		tolerance := 10.0 // the clients begin and end in the middle of a round
		switch {
		case w.o.Policy == Hash:
			tolerance = 5 * math.Sqrt(want)
		case w.o.Policy == InOrder && i == 0:
			want = clients
		case w.o.Policy == InOrder:
			want = 0
		}
		if math.Abs(got[e]-want) > tolerance {
			w.t.Errorf("%v of weight %v got %v clients, want %.0f", e.Addr, e.Backend.weight, got[e], want)
		}
	}
}

// Whatever happens to servers, DNS records, clients and in reloads: no lease leaks, no limit is exceeded, a sticky user
// never leaves a healthy server, and afterwards the shares follow the weights.
func TestRandomEvents(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				users := make([]*user, 40)
				for i := range users {
					users[i] = &user{cookies: map[string]string{}}
				}
				for range 1500 {
					switch n := w.rand.IntN(100); {
					case n < 1:
						w.reload()
					case n < 5:
						w.disturb()
					case n < 10:
						time.Sleep(time.Duration(w.rand.IntN(1500)) * time.Millisecond)
					case n < 50 || len(w.clients) == 0:
						w.arrive(users[w.rand.IntN(len(users))])
					default:
						w.advance(w.clients[w.rand.IntN(len(w.clients))])
					}
					w.settle()
					w.checkCounts()
				}
				for _, c := range w.clients {
					w.leave(c)
				}
				w.settle()
				w.checkCounts()
				w.checkShares()
			})
		})
	}
}
