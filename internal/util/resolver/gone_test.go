package resolver

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyADeniedNameLosesItsAddresses(t *testing.T) {
	gone, outage := notFound("a"), &net.DNSError{IsTemporary: true}
	for name, c := range map[string]struct {
		first, then error
		isKept      bool
	}{
		"denied":              {gone, gone, false},
		"created again":       {gone, nil, true},
		"denied, then failed": {gone, outage, true},
		"failing":             {outage, outage, true},
	} {
		withResolver(t, func(t *testing.T, r *Resolver, dns *fakeDNS) {
			backend := r.Hold("a")
			dns.set(oldAddr, c.first, 0)
			r.Prepare("a")
			dns.set(oldAddr, c.then, 0)
			<-time.After(goneTime - time.Second)
			wantAddr(t, r.Snapshot()[0].Addrs, oldAddr)
			<-time.After(2 * time.Second)
			held := backend.Addrs()
			_, hasNext := r.Next("a")
			if _, err := r.Lookup(t.Context(), "a"); (len(held) > 0) != c.isKept || hasNext != c.isKept || (err == nil) != c.isKept {
				t.Errorf("%s: Addrs %v, Next %v, Lookup %v", name, held, hasNext, err)
			}
			dns.set(newAddr, nil, 0)
			<-time.After(ttl)
			addrs, _ := r.Lookup(t.Context(), "a")
			wantAddr(t, addrs, newAddr)
		})
	}
}

func TestFirstLookupFindsAllAddressesOfVaryingAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turn byte
		old := &Resolver{System: func(context.Context, string, string) (list []netip.Addr, _ error) {
			turn++
			for i := range byte(3) {
				list = append(list, netip.AddrFrom4([4]byte{192, 0, 2, (turn + i) % 12}))
			}
			return list, nil
		}}
		old.Prepare("a")
		var next Resolver
		next.Restore(old.Snapshot())
		if got := next.Omitted("a"); len(got) != 9 || got[0].Removed {
			t.Errorf("after an upgrade, the answer omits %v", got)
		}
	})
}
