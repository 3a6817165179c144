package resolver

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var (
	oldAddr = netip.MustParseAddr("192.0.2.1")
	newAddr = netip.MustParseAddr("192.0.2.2")
)

// A fakeDNS answers every name alike.
type fakeDNS struct {
	mu      sync.Mutex
	addr    netip.Addr
	err     error
	delay   time.Duration
	queries int
}

func (d *fakeDNS) set(addr netip.Addr, err error, delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addr, d.err, d.delay = addr, err, delay
}

func (d *fakeDNS) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.queries
}

func (d *fakeDNS) lookup(ctx context.Context, _, _ string) ([]netip.Addr, error) {
	d.mu.Lock()
	addr, err, delay := d.addr, d.err, d.delay
	d.queries++
	d.mu.Unlock()
	if delay > 0 { // timers that are already due fire concurrently, which can crash the race detector in a synctest bubble
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if err != nil {
		return nil, err
	}
	return []netip.Addr{addr}, nil
}

func withResolver(t *testing.T, test func(*testing.T, *Resolver, *fakeDNS)) {
	synctest.Test(t, func(t *testing.T) {
		dns := &fakeDNS{addr: oldAddr}
		r := &Resolver{System: dns.lookup}
		defer r.Stop()
		test(t, r, dns)
	})
}

func wantAddr(t *testing.T, got []netip.Addr, want netip.Addr) {
	t.Helper()
	if !slices.Equal(got, []netip.Addr{want}) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLookupOutlastsItsCallers(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		dns.set(oldAddr, nil, 5500*time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if addrs, err := r.Lookup(ctx, "login"); err == nil {
			t.Errorf("got %v before the name server has responded", addrs)
		}
		addrs, _ := r.Lookup(t.Context(), "login")
		if wantAddr(t, addrs, oldAddr); dns.count() != 1 {
			t.Errorf("%d lookups, want 1", dns.count())
		}
	})
}

func TestNewNamesAreLookedUpSideBySide(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		dns.set(oldAddr, nil, 5*time.Second)
		began := time.Now()
		if r.Prepare("a", "b", "c"); time.Since(began) != 5*time.Second || len(r.Snapshot()) != 3 {
			t.Errorf("after %v the cache has %v", time.Since(began), r.Snapshot())
		}
		dns.set(oldAddr, nil, time.Hour)
		began = time.Now()
		if r.Prepare("d", "e"); time.Since(began) != NewNameTimeout {
			t.Errorf("silent name servers held up a start for %v", time.Since(began))
		}
	})
}

func TestKnownNamesDelayAReloadOnlyOnce(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		hosts := []string{"a", "b", "c", "d"}
		r.Prepare(hosts...)
		dns.set(newAddr, nil, time.Hour)
		began := time.Now()
		for _, host := range hosts {
			wantAddr(t, r.Hold(host).Addrs(), oldAddr)
			addrs, _ := r.Refresh(t.Context(), host)
			wantAddr(t, addrs, oldAddr)
		}
		if took := time.Since(began); took != Grace {
			t.Errorf("took %v, want %v", took, Grace)
		}
	})
}

func TestFailedLookupKeepsTheLastAnswer(t *testing.T) {
	for _, failure := range []*net.DNSError{{IsTimeout: true}, {IsTemporary: true}, {IsNotFound: true}} {
		withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
			backend := r.Hold("a")
			dns.set(newAddr, failure, 0)
			<-time.After(2 * ttl)
			addrs, _ := r.Lookup(t.Context(), "a")
			wantAddr(t, addrs, oldAddr)
			wantAddr(t, backend.Addrs(), oldAddr)
			if addrs, err := r.Refresh(t.Context(), "a"); (err != nil) != failure.IsNotFound {
				t.Errorf("Refresh after %#v: %v, %v", failure, addrs, err)
			}
		})
	}
}

func TestUnreachableAddressIsLookedUpOnceASecond(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		backend := r.Hold("a")
		for range 1000 {
			<-time.After(10 * time.Millisecond)
			r.Unreachable(oldAddr)
		}
		if synctest.Wait(); dns.count() != 11 {
			t.Errorf("%d lookups in 10 s, want 11", dns.count())
		}
		dns.set(newAddr, nil, 0)
		<-time.After(minInterval + time.Millisecond)
		wantAddr(t, backend.Addrs(), newAddr)
		before := dns.count()
		if <-time.After(time.Hour); dns.count()-before != int(retryTime/minInterval)-1 {
			t.Errorf("%d more lookups after the address was replaced", dns.count()-before)
		}
	})
}

func TestLookupsEndWithTheFailures(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		r.Hold("a")
		r.Unreachable(oldAddr)
		if <-time.After(time.Hour); dns.count() > 1+int(retryTime/minInterval) {
			t.Errorf("%d lookups after one failure", dns.count())
		}
	})
}

func TestHeldNameIsLookedUpByEachHolderAndForgottenWithTheLast(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		first := r.Hold("a")
		dns.set(newAddr, nil, 0)
		second := r.Hold("a")
		first.Release()
		if wantAddr(t, second.Addrs(), newAddr); len(r.Snapshot()) != 1 {
			t.Errorf("after a reload the cache has %v", r.Snapshot())
		}
		second.Release()
		if wantAddr(t, first.Addrs(), newAddr); len(r.Snapshot()) != 0 {
			t.Errorf("the cache still has %v", r.Snapshot())
		}
	})
}

func TestReloadIsFollowedByOneLookupAfterTheFileCache(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		backend := r.Hold("a")
		dns.set(newAddr, nil, 0)
		useFor := func(d time.Duration) {
			for range d / time.Second {
				<-time.After(time.Second)
				backend.Addrs()
				synctest.Wait()
			}
		}
		useFor(fileCacheTime)
		wantAddr(t, backend.Addrs(), newAddr)
		if useFor(ttl - time.Second); dns.count() != 2 {
			t.Errorf("%d lookups, want 2", dns.count())
		}
	})
}

func TestFullCacheReplacesExpiredNames(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, _ *fakeDNS) {
		backend := r.Hold("backend")
		<-time.After(time.Second)
		for i := range maxNames - 1 {
			r.Prepare(strconv.Itoa(i))
		}
		if addrs, _ := r.Lookup(t.Context(), "new"); addrs == nil || r.names["new"] != nil {
			t.Errorf("a name beyond %d fresh ones has the addresses %v and the entry %v", maxNames, addrs, r.names["new"])
		}
		<-time.After(2 * ttl)
		if r.Prepare("new"); r.names["new"] == nil || len(r.names) != maxNames || r.names["backend"] != backend {
			t.Errorf("the new name is %v and the backend's %v, among %d", r.names["new"], r.names["backend"], len(r.names))
		}
	})
}

func TestNextProcessKnowsTheNames(t *testing.T) {
	t.Setenv(envVar, "")
	var old, next Resolver
	old.Restore([]KeptName{{Host: "a", Addrs: []netip.Addr{oldAddr}}})
	if err := old.Export(); err != nil {
		t.Fatal(err)
	}
	if next.Import(); len(next.Snapshot()) != 1 {
		t.Fatalf("the next process knows %v", next.Snapshot())
	}
	wantAddr(t, next.Snapshot()[0].Addrs, oldAddr)
}

func TestNextProcessDoesNotWaitForANameThatNeverResolved(t *testing.T) {
	withResolver(t, func(t *testing.T, old *Resolver, dns *fakeDNS) {
		dns.set(oldAddr, nil, time.Hour)
		old.Prepare("backend")
		next, began := &Resolver{System: dns.lookup}, time.Now()
		defer next.Stop()
		next.Restore(old.Snapshot())
		if next.Prepare("backend"); time.Since(began) != Grace {
			t.Errorf("waited for %v", time.Since(began))
		}
	})
}

func TestFailedQueryOfOneFamilyKeepsItsAddresses(t *testing.T) {
	v6 := netip.MustParseAddr("2001:db8::1")
	for name, c := range map[string]struct {
		err  *net.DNSError
		want []netip.Addr
	}{
		"SERVFAIL":  {&net.DNSError{IsTemporary: true}, []netip.Addr{oldAddr, v6}},
		"silence":   {&net.DNSError{IsTimeout: true}, []netip.Addr{oldAddr, v6}},
		"no record": {&net.DNSError{IsNotFound: true}, []netip.Addr{v6}},
	} {
		r := &Resolver{System: func(_ context.Context, network, _ string) ([]netip.Addr, error) {
			if network == "ip4" {
				return nil, c.err
			}
			return []netip.Addr{v6}, nil
		}}
		r.Restore([]KeptName{{Host: "backend", Addrs: []netip.Addr{oldAddr, v6}}})
		synctest.Test(t, func(t *testing.T) {
			if got, err := r.Refresh(t.Context(), "backend"); !slices.Equal(got, c.want) {
				t.Errorf("%s: got %v, %v; want %v", name, got, err, c.want)
			}
		})
	}
}

func TestAddressesInOrder(t *testing.T) {
	a := func(s string) netip.Addr { return netip.MustParseAddr(s) }
	got := IPv4First([]netip.Addr{a("2001:db8::1"), a("::ffff:192.0.2.1"), a("192.0.2.2"), a("192.0.2.1"), a("2001:db8::1")})
	if want := []netip.Addr{a("192.0.2.1"), a("192.0.2.2"), a("2001:db8::1")}; !slices.Equal(got, want) {
		t.Errorf("InOrder = %v, want %v", got, want)
	}
}
