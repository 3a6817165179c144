package upstream

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A replicaRig is one HTTP backend with several addresses.
type replicaRig struct {
	*Backend
	log    testkit.Log
	faults sync.Map // by address: outage.Down, outage.Faulty, outage.Slow or "hung"
}

func newReplicaRig(t *testing.T, o Options, addrs ...string) *replicaRig {
	r := new(replicaRig)
	r.Backend = &Backend{URI: "http://app/", HTTP: true, Addrs: looptest.Addrs(addrs...), Probe: func(ctx context.Context, addr netip.AddrPort) error {
		switch fault, _ := r.faults.Load(addr.String()); fault {
		case outage.Down:
			return errOff
		case "hung":
			<-ctx.Done()
			return ErrNoResponse
		case outage.Slow:
			<-time.After(3 * time.Second)
		}
		return nil
	}}
	t.Cleanup(New([]*Backend{r.Backend}, o, r.log.Logger()).Stop)
	return r
}

// request returns the endpoint that has served a request.
func (r *replicaRig) request(request Request) *Endpoint {
	l := r.pool.NewLease(request)
	defer l.Release()
	for l.Acquire() == nil {
		status, elapsed := 200, time.Millisecond
		switch fault, _ := r.faults.Load(l.Endpoint().Addr.String()); fault {
		case outage.Down:
			l.Fail(errOff)
			continue
		case outage.Faulty:
			status = 500
		case outage.Slow:
			elapsed = 3 * time.Second
		}
		l.Connected(0)
		l.Endpoint().RecordResponse(status, elapsed)
		return l.Endpoint()
	}
	return nil
}

func (r *replicaRig) serve(seconds int) {
	r.pool.Start()
	for range seconds {
		r.Evaluate(time.Now())
		for range 8 {
			r.request(Request{})
		}
		<-time.After(time.Second)
	}
}

func (r *replicaRig) conditions() (list []outage.Condition) {
	for _, e := range r.Replicas() {
		list = append(list, e.Health().Condition)
	}
	return list
}

func TestEachReplicaHasItsOwnCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addrs := []string{"10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80", "10.0.0.4:80"}
		r, want := newReplicaRig(t, Options{Policy: RoundRobin}, addrs...), []outage.Condition{outage.Down, outage.Faulty, outage.Slow, ""}
		for i, fault := range want {
			r.faults.Store(addrs[i], fault)
		}
		r.serve(200)
		if got := r.conditions(); !slices.Equal(got, want) || !r.Up() {
			t.Errorf("got %q, want %q; the backend is up: %v", got, want, r.Up())
		}
		faulty, slow := r.Replicas()[1], r.Replicas()[2]
		if f, s := faulty.LastMinute(), slow.LastMinute(); f.Errors == 0 || f.Errors != f.Served || s.Waited != 3*float64(s.Served) {
			t.Errorf("faulty: %+v, slow: %+v", f, s)
		}
		if log := r.log.String(); strings.Count(log, "back end failed") != 1 || !strings.Contains(log, addrs[0]) || strings.Contains(log, "works again") {
			t.Errorf("while one replica is dead, the log has\n%s", log)
		}
		r.faults.Clear()
		r.serve(70)
		if got := r.conditions(); slices.Max(got) != "" || faulty.LastMinute().Errors > 0 || strings.Count(r.log.String(), "works again") != 1 {
			t.Errorf("after the recovery: %q, %+v\n%s", got, faulty.LastMinute(), r.log.String())
		}
	})
}

func TestUnusedAddressFamilyIsNoFailure(t *testing.T) {
	for _, c := range []struct{ dead, working []string }{
		{[]string{"127.0.0.1:80"}, []string{"[::1]:80"}},
		{[]string{"[::1]:80"}, []string{"127.0.0.1:80"}},
		{[]string{"[fd00::1]:80"}, []string{"10.0.0.1:80"}},
		{[]string{"[fd00::1]:80", "[fd00::2]:80"}, []string{"10.0.0.1:80", "10.0.0.2:80"}},
		{[]string{"10.0.0.1:80", "10.0.0.2:80"}, []string{"[fd00::1]:80", "[fd00::2]:80"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicaRig(t, Options{Policy: RoundRobin}, slices.Concat(c.dead, c.working)...)
			for _, addr := range c.dead {
				r.faults.Store(addr, outage.Down)
			}
			r.serve(30)
			if all := append(r.conditions(), r.Health().Condition); slices.Max(all) != "" || r.log.String() != "" {
				t.Errorf("%v: %q\n%s", c, all, r.log.String())
			}
			r.faults.Store(c.working[0], outage.Down)
			r.serve(10)
			if all := append(r.conditions(), r.Health().Condition); all[0] != outage.Down || strings.Count(r.log.String(), "back end failed") != 1 {
				t.Errorf("%v, after a real failure: %q\n%s", c, all, r.log.String())
			}
		})
	}
}

func TestUpgradeKeepsTheHealthOfReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addrs, o := []string{"10.0.0.1:80", "[fd00::1]:80"}, Options{Policy: RoundRobin}
		old, next := newReplicaRig(t, o, addrs...), newReplicaRig(t, o, addrs...)
		old.serve(2)
		old.faults.Store(addrs[1], outage.Down)
		old.serve(5)
		snapshot, _ := old.pool.Snapshot()
		next.pool.Restore(snapshot)
		if list := next.Replicas(); len(list) != 2 || !list[0].Up() || list[1].Up() || list[1].Summary().Error != outage.Reason(errOff) {
			t.Fatalf("the dead replica is not restored from %+v", snapshot)
		}
		if next.serve(5); strings.Count(next.log.String(), "works again") != 1 {
			t.Errorf("its recovery is logged as\n%s", next.log.String())
		}
	})
}

func TestInheritedClientsOfAVanishedAddressAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicaRig(t, Options{}, "10.0.0.1:80")
		l := r.pool.NewLease(Request{})
		l.Restore(r.URI, netip.MustParseAddrPort("10.0.0.9:80"))
		r.serve(2)
		if _, retired := r.Addresses(); len(retired) != 1 || retired[0].Summary().Connections != 1 {
			t.Fatalf("retired: %v", retired)
		}
		l.Release()
		r.serve(2)
		if _, retired := r.Addresses(); len(retired) > 0 {
			t.Error("the address is still listed")
		}
	})
}

func TestPinnedSessionsOutlastADrainUntilItsDeadline(t *testing.T) {
	for _, sticky := range []Sticky{{Cookie: "id"}, {SessionHeader: "Id"}} {
		for _, keeps := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicaRig(t, Options{Policy: Hash, Sticky: sticky, DrainKeepsSessions: keeps}, "10.0.0.1:80", "10.0.0.2:80")
				e := r.Replicas()[0]
				r.SetDrains(Drains{e.Addr: {PinsEnd: time.Now().Add(time.Minute)}})
				if stays := r.request(Request{Pin: e.id}) == e; stays != keeps || keeps && e.PinnedRequests() != 1 {
					t.Errorf("%+v, keeps %v: the session stays: %v, with %d requests", sticky, keeps, stays, e.PinnedRequests())
				}
				for key := range uint64(20) {
					if r.request(Request{Key: key}) == e || r.request(Request{Pin: e.id, NewSession: true}) == e {
						t.Fatal("the drained address gets a client without a session")
					}
				}
				<-time.After(time.Minute)
				if r.request(Request{Pin: e.id}) == e {
					t.Error("the session stays beyond the deadline")
				}
			})
		}
	}
}

func TestIdleReplicaIsWatchedLikeAListedBackend(t *testing.T) {
	for _, watch := range []string{"none", "monitor", "active checks"} {
		synctest.Test(t, func(t *testing.T) {
			o := Options{ActiveChecks: watch == "active checks"}
			named, listed := newReplicaRig(t, o, "10.0.0.1:80", "10.0.0.2:80"), newRig(t, 2, o)
			for _, p := range []*Pool{named.pool, listed.Pool} {
				if p.Start(); watch == "monitor" {
					p.Monitor()
				}
			}
			for second := range 40 {
				if second == 15 {
					named.faults.Store("10.0.0.2:80", outage.Down)
					listed.off[1].Store(true)
				}
				named.Evaluate(time.Now())
				listed.backends[1].Evaluate(time.Now())
				<-time.After(time.Second)
			}
			if got, want := named.conditions()[1], listed.backends[1].Health().Condition; got != want || (got == outage.Down) == (watch == "none") {
				t.Errorf("%s: the replica is %q, the listed backend %q", watch, got, want)
			}
		})
	}
}

func TestReplacementInheritsNoCondition(t *testing.T) {
	for _, fault := range []outage.Condition{outage.Faulty, outage.Slow} {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicaRig(t, Options{}, "10.0.0.1:80")
			r.faults.Store("10.0.0.1:80", fault)
			if r.serve(30); r.Health().Condition != fault {
				t.Fatalf("got %+v, want %s", r.Health(), fault)
			}
			r.pool.resolving.Lock()
			r.Addrs = looptest.Addrs("10.0.0.2:80")
			r.pool.resolving.Unlock()
			r.pool.refresh()
			for range 70 {
				if r.serve(1); r.Health().Condition != "" {
					t.Fatalf("the replacement has %+v", r.Health())
				}
			}
		})
	}
}

func TestClientsThatGiveUpRevealOnlyAHungReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicaRig(t, Options{}, "10.0.0.1:80", "10.0.0.2:80")
		r.faults.Store("10.0.0.2:80", "hung")
		r.pool.Start()
		for second := range 200 {
			for _, e := range r.Replicas() {
				if e.Abandoned(6 * time.Second); !e.Up() {
					t.Fatalf("%v is down", e.Addr)
				}
			}
			if r.Evaluate(time.Now()); second > 15 && !slices.Equal(r.conditions(), []outage.Condition{"", outage.Slow}) {
				t.Fatalf("after %d s: %q", second, r.conditions())
			}
			<-time.After(time.Second)
		}
	})
}
