package upstream

import (
	"context"
	"errors"
	"hash/fnv"
	"log/slog"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

var (
	discard = slog.New(slog.DiscardHandler)
	errOff  = syscall.ECONNREFUSED
)

// A rig is a pool of backends that a test switches off and on.
type rig struct {
	*Pool
	off  []atomic.Bool
	held []*Lease // of the clients that have connected
}

func newRig(t *testing.T, n int, o Options) *rig {
	r := &rig{off: make([]atomic.Bool, n)}
	var backends []*Backend
	for i := range n {
		backends = append(backends, &Backend{
			URI: strconv.Itoa(i), Addrs: looptest.Addrs("10.0.0." + strconv.Itoa(i+1) + ":80"),
			Probe: func(context.Context, netip.AddrPort) error {
				if r.off[i].Load() {
					return errOff
				}
				return nil
			},
		})
	}
	r.Pool = New(backends, o, discard)
	t.Cleanup(r.Stop)
	return r
}

// connect returns the lease of a client that has reached a backend, or nil.
func (r *rig) connect(request Request) *Lease {
	l := r.NewLease(request)
	for ; l.Acquire() == nil; l.Fail(errOff) {
		if !r.off[l.Backend().Index].Load() {
			l.Connected(0)
			r.held = append(r.held, &l)
			return &l
		}
	}
	return nil
}

// comes returns the backend that a client reaches, -1 for none.
func (r *rig) comes(key uint64) int {
	if l := r.connect(Request{Key: key}); l != nil {
		return l.Backend().Index
	}
	return -1
}

// shares counts the backends that n clients get.
func (r *rig) shares(n int) []int {
	got := make([]int, len(r.off))
	for i := range n {
		if at := r.comes(uint64(i)); at >= 0 {
			got[at]++
		}
	}
	return got
}

// wants checks shares within a tenth.
func wants(t *testing.T, what string, got []int, want ...int) {
	t.Helper()
	for i := range want {
		if d := got[i] - want[i]; d*d*100 > want[i]*want[i] {
			t.Errorf("%s: %d, want %d", what, got, want)
			return
		}
	}
}

func TestShares(t *testing.T) {
	for _, c := range []struct {
		name    string
		policy  Policy
		weights []int
		want    []int
	}{
		{"in order", InOrder, nil, []int{3000, 0, 0}},
		{"least connections", LeastConnections, nil, []int{1000, 1000, 1000}},
		{"round robin", RoundRobin, nil, []int{1000, 1000, 1000}},
		{"weights", RoundRobin, []int{3, 2, 1}, []int{1500, 1000, 500}},
		{"weights of connections", LeastConnections, []int{3, 2, 1}, []int{1500, 1000, 500}},
		{"reserve", RoundRobin, []int{0, 1, 1}, []int{0, 1500, 1500}},
		{"hash", Hash, nil, []int{1000, 1000, 1000}},
		{"hash with weights", Hash, []int{3, 2, 1}, []int{1500, 1000, 500}},
	} {
		wants(t, c.name, newRig(t, 3, Options{Policy: c.policy, Weights: c.weights}).shares(3000), c.want...)
	}
}

// The reserve gets clients when no other works, and only then.
func TestReserve(t *testing.T) {
	r := newRig(t, 3, Options{Weights: []int{0, 1, 1}})
	r.off[1].Store(true)
	r.off[2].Store(true)
	wants(t, "the others are down", r.shares(10), 10, 0, 0)
}

func TestFullBackupDoesNotBlockAFreeBackup(t *testing.T) {
	r := newRig(t, 3, Options{Weights: []int{1, 0, 0}, Maximum: 1})
	r.off[0].Store(true)
	if got := r.shares(3); got[1] != 1 || got[2] != 1 {
		t.Errorf("the backends got %d clients, want one for each backup", got)
	}
}

// A backend that is gone moves its own clients alone, who come back to it.
func TestHashStays(t *testing.T) {
	r := newRig(t, 3, Options{Policy: Hash})
	var before [300]int
	for i := range before {
		before[i] = r.comes(uint64(i))
	}
	r.off[1].Store(true)
	for i, was := range before {
		if at := r.comes(uint64(i)); was != 1 && at != was || at == 1 {
			t.Fatalf("client %d of back end %d is at %d", i, was, at)
		}
	}
}

func TestKey(t *testing.T) {
	client, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("::ffff:192.0.2.2")
	fields := []http1.Field{{Name: []byte("cookie"), Value: []byte("a=1; id=7")}, {Name: []byte("X-User"), Value: []byte("7")}}
	key := func(s Sticky, addr netip.Addr, fields []http1.Field) uint64 {
		return s.RequestOf(addr, &session.Request{Fields: fields}).Key
	}
	if key(Sticky{Cookie: "id"}, client, fields) != key(Sticky{Header: "x-user"}, other, fields) {
		t.Error("who shows the same is not the same")
	}
	if key(Sticky{Cookie: "none"}, client, fields) != key(Sticky{}, client, nil) || key(Sticky{}, client, nil) == key(Sticky{}, other, nil) {
		t.Error("who shows nothing is not known by its address")
	}
}

// The keys are FNV-1a of the value. Members of different releases must go on agreeing on them.
func TestKeyOfPathQueryAndUser(t *testing.T) {
	addr := netip.MustParseAddr("192.0.2.1")
	for _, c := range []struct {
		sticky    Sticky
		spellings string
		value     string // "" for the address
	}{
		{Sticky{Path: true}, "a b|/a%20b|a%20b/|//%61%20b", "/a b"},
		{Sticky{Path: true}, "|/", "/"},
		{Sticky{Path: true}, "100%", "/100%"},
		{Sticky{Path: true, Depth: 2}, "1/ab|/1/ab/|1/ab/xhr|/1/%61b/xhr_send|//1//ab/c/d|1/x/../ab/c", "/1/ab"},
		{Sticky{Path: true, Depth: 2}, "info|/info/", "/info"},
		{Sticky{Path: true, Depth: 1}, "a|/a/b", "/a"},
		{Sticky{Path: true, Depth: 1}, "|/", "/"},
		{Sticky{Query: "room"}, "room=a+b|x=1&room=a%20b&room=c|r%6Fom=%61+b", "a b"},
		{Sticky{Query: "room"}, "|room|room=|Room=a|showroom=a", ""},
		{Sticky{User: true}, "joe", "joe"},
		{Sticky{User: true}, "", ""},
	} {
		want := Sticky{}.RequestOf(addr, &session.Request{})
		if h := fnv.New64a(); c.value != "" {
			h.Write([]byte(c.value))
			want.Key = h.Sum64()
		}
		for text := range strings.SplitSeq(c.spellings, "|") {
			if got := c.sticky.RequestOf(addr, &session.Request{Subpath: []byte(text), Query: []byte(text), Principal: text}); got != want {
				t.Errorf("%+v, %q: got %+v, want %+v", c.sticky, text, got, want)
			}
		}
	}
}

func TestMaximum(t *testing.T) {
	r := newRig(t, 2, Options{Maximum: 2, Policy: RoundRobin})
	wants(t, "full", r.shares(9), 2, 2)
	l := r.NewLease(Request{})
	if err := l.Acquire(); !errors.Is(err, ErrBusy) {
		t.Errorf("all are full: %v", err)
	}
	r.held[1].Release()
	r.held[1].Release()
	if got := r.shares(9); got[0] != 0 || got[1] != 1 {
		t.Errorf("one has left: %d", got)
	}
}

// Connections are made at their pace, however many clients come at once.
func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{Rate: 50})
		got := 0
		for range 100 {
			got += r.shares(1000)[0]
			time.Sleep(100 * time.Millisecond)
		}
		wants(t, "ten seconds", []int{got}, 500)
	})
}

// Each address of a name is a backend of its own, as long as the name has it.
func TestNameChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := looptest.Addrs("10.0.0.1:80", "10.0.0.2:80")
		s := New([]*Backend{{Addrs: func() []netip.AddrPort { return now() }}}, Options{Policy: LeastConnections}, discard)
		var err error
		count := func(n int) (open []int) {
			for range n {
				l := s.NewLease(Request{})
				err = l.Acquire()
			}
			for _, p := range s.Endpoints() {
				open = append(open, p.Leases())
			}
			return open
		}
		wants(t, "two addresses", count(100), 50, 50)
		now = looptest.Addrs("10.0.0.2:80", "10.0.0.3:80")
		time.Sleep(resolveInterval)
		wants(t, "another one", count(50), 50, 50)
		now = looptest.Addrs()
		time.Sleep(resolveInterval)
		if got := count(1); got != nil || !errors.Is(err, outage.ErrUnknownName) {
			t.Errorf("without an address: %d, %v", got, err)
		}
	})
}

// A probe that hangs is neither repeated nor polled for.
func TestSilentEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probes atomic.Int32
		p := New([]*Backend{{Addrs: looptest.Addrs("10.0.0.1:80"), Probe: func(ctx context.Context, _ netip.AddrPort) error {
			probes.Add(1)
			<-ctx.Done()
			return ctx.Err()
		}}}, Options{OnAvailability: func(bool) {}}, discard)
		p.Start()
		defer p.Stop()
		time.Sleep(defaultProbeTimeout - time.Second)
		if sleep := p.health.startProbes(); sleep < time.Second || probes.Load() != 1 {
			t.Errorf("%d probes; the checker sleeps for %v", probes.Load(), sleep)
		}
	})
}

func TestBackendGetsItsShareAfterALongDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 3, Options{Policy: RoundRobin, Weights: []int{1, 1, 0}})
		r.Backends()[0].SetDrained(true)
		wants(t, "drained", r.shares(20000), 0, 20000, 0)
		r.Backends()[0].SetDrained(false)
		wants(t, "undrained", r.shares(1000), 500, 500, 0)
	})
}

func TestStickyClientTriesItsOwnServerWhenAllAreDown(t *testing.T) {
	r := newRig(t, 4, Options{Policy: Hash})
	for key := range uint64(40) {
		for _, e := range r.Endpoints() {
			e.apply(connectionFailed)
		}
		own := r.Endpoints()[key%4]
		if got := r.connect(Request{Key: key, Pin: own.id}).Endpoint(); got != own {
			t.Fatalf("the client of %v got %v", own.Addr, got.Addr)
		}
	}
}

func TestLackOfPortsMovesNoStickyClient(t *testing.T) {
	r := newRig(t, 2, Options{Policy: Hash})
	l := r.NewLease(Request{Key: 1})
	_ = l.Acquire()
	l.Fail(syscall.EADDRNOTAVAIL)
	if err := l.Acquire(); !errors.Is(err, syscall.EADDRNOTAVAIL) || l.Endpoint().isDown() {
		t.Errorf("the next attempt: %v; down: %v", err, l.Endpoint().isDown())
	}
}

func TestMonitoredPoolNeedsNoClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{})
		r.off[0].Store(true)
		r.Monitor()
		r.Start()
		want := func(healthy bool, within time.Duration) {
			t.Helper()
			for range within / time.Second {
				r.Backends()[0].Evaluate(time.Now())
				time.Sleep(time.Second)
			}
			synctest.Wait()
			if r.Healthy() != healthy {
				t.Fatalf("healthy is not %v after %v", healthy, within)
			}
		}
		want(false, 0)
		want(false, time.Minute)
		r.off[0].Store(false)
		want(true, monitoredBackoff)
		r.off[0].Store(true)
		want(false, idleInterval+2*time.Second)
	})
}

// The resource that a probe requests without kz:connect.probe may be a long poll.
func TestOnlyAnActiveCheckMustBeAnswered(t *testing.T) {
	for _, active := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := &Backend{Addrs: looptest.Addrs("10.0.0.1:80"), Probe: func(context.Context, netip.AddrPort) error { return ErrNoResponse }}
			p := New([]*Backend{b}, Options{ActiveChecks: active}, discard)
			p.Monitor()
			p.Start()
			defer p.Stop()
			synctest.Wait()
			if p.Healthy() == active || b.Up() {
				t.Errorf("active checks %v: in rotation %v, reported up %v", active, p.Healthy(), b.Up())
			}
		})
	}
}

func TestLeaseDoesNotAllocate(t *testing.T) {
	fields := []http1.Field{{Name: []byte("Cookie"), Value: []byte("id=7; id-at=9e3779b97f4a7c15")}}
	for policy := range Hash + 1 {
		r := newRig(t, 3, Options{Policy: policy, Maximum: 9})
		if n := testing.AllocsPerRun(100, func() {
			l := r.NewLease(Sticky{Cookie: "id"}.RequestOf(netip.IPv6Loopback(), &session.Request{Fields: fields}))
			if l.Acquire() == nil {
				l.Connected(0)
			}
			l.Release()
		}); n > 0 {
			t.Errorf("policy %d: %v allocations", policy, n)
		}
	}
}
