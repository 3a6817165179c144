package resolver

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMissingNameIsLookedUpOnceASecondAfterItAppears(t *testing.T) {
	for _, failure := range []*net.DNSError{{IsNotFound: true}, {IsTemporary: true}} {
		withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
			dns.set(oldAddr, failure, 0)
			backend := r.Hold("a")
			<-time.After(time.Minute)
			dns.set(oldAddr, nil, 0)
			backend.Addrs()
			synctest.Wait()
			before := dns.count()
			for _, addr := range []netip.Addr{newAddr, oldAddr, newAddr} {
				<-time.After(7 * time.Second)
				dns.set(addr, nil, 0)
				<-time.After(minInterval + time.Millisecond)
				wantAddr(t, r.Snapshot()[0].Addrs, addr)
			}
			<-time.After(time.Hour)
			if got, want := dns.count()-before, int(retryTime/minInterval); got != want {
				t.Errorf("%d lookups after the first answer, want %d", got, want)
			}
		})
	}
}

func TestFailingNameServerGetsNoRepeatedLookupsAfterwards(t *testing.T) {
	withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
		backend := r.Hold("a")
		for _, err := range []error{&net.DNSError{IsTimeout: true}, nil} {
			dns.set(oldAddr, err, 0)
			<-time.After(ttl)
			backend.Addrs()
			synctest.Wait()
		}
		if <-time.After(time.Hour); dns.count() != 3 {
			t.Errorf("%d lookups, want 3", dns.count())
		}
	})
}

func TestNameWithVaryingAnswersRestsOnceItHasLostTheAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var queries atomic.Int32
		r := &Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) {
			n := byte(queries.Add(1))
			return []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, n}), netip.AddrFrom4([4]byte{10, 0, 1, n})}, nil
		}}
		defer r.Stop()
		r.Unreachable(r.Hold("a").Addrs()[0])
		before := queries.Load()
		if <-time.After(time.Hour); queries.Load()-before > 1+maxSamples {
			t.Errorf("%d queries after one failure, want one lookup with its samples", queries.Load()-before)
		}
	})
}
