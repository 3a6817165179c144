package backenddrain

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
)

// A relayPeer offers two replicas.
type relayPeer struct{}

func (relayPeer) Offer() bool { return true }

func (relayPeer) Routes(*upstream.Backend) []upstream.Route {
	return []upstream.Route{{Member: "peer", Addr: addrOf(1)}, {Member: "peer", Addr: addrOf(2)}}
}

// replicasOf returns the addresses that a few clients reach, and whether the last was relayed.
func replicasOf(t *testing.T, p *upstream.Pool, isReachable func(netip.AddrPort) bool) (addrs []netip.AddrPort, relayed bool) {
	for range 4 {
		l := p.NewLease(upstream.Request{})
		for {
			if err := l.AcquireContext(t.Context(), time.Time{}); err != nil {
				t.Fatal(err)
			}
			if relayed = l.Endpoint().IsRelayed(); relayed || isReachable(l.Endpoint().Addr) {
				break
			}
			l.Fail(syscall.ECONNREFUSED)
		}
		l.Connected(0)
		l.Release()
		addrs = append(addrs, l.Endpoint().Addr)
	}
	slices.SortFunc(addrs, netip.AddrPort.Compare)
	return slices.Compact(addrs), relayed
}

func TestDrainHoldsOnARelayingMember(t *testing.T) {
	for name, fault := range map[string]struct {
		resolved  []int
		reachable int
	}{
		"no path":                    {resolved: []int{1, 2}},
		"no DNS":                     {},
		"no path, and outdated DNS":  {resolved: []int{1}},
		"a path only to the drained": {resolved: []int{1, 2}, reachable: 1},
		"DNS has neither of the two": {resolved: []int{3}},
	} {
		t.Run(name, func(t *testing.T) {
			standalone(t, func(r *rig) {
				var healed atomic.Bool
				isReachable := func(addr netip.AddrPort) bool { return healed.Load() || addr == addrOf(fault.reachable) }
				r.resolveTo(fault.resolved...)
				b := &upstream.Backend{URI: app, Addrs: r.services[0].Addrs, Probe: func(_ context.Context, addr netip.AddrPort) error {
					if !isReachable(addr) {
						return syscall.ECONNREFUSED
					}
					return nil
				}}
				p := upstream.New([]*upstream.Backend{b}, upstream.Options{Policy: upstream.RoundRobin}, slog.New(slog.DiscardHandler))
				p.SetPeers(relayPeer{})
				p.Start()
				defer p.Stop()
				r.Configure([]Backend{{Backend: b, Service: "shop", ListedAs: app, AddressURI: uriOf, CloseIdle: func() {}}}, sameName)
				want := func(when string, wantRelayed bool) {
					for range 30 {
						pass(time.Second)
						p.RelayStatus()
					}
					if got, relayed := replicasOf(r.t, p, isReachable); !slices.Equal(got, []netip.AddrPort{addrOf(2)}) || relayed != wantRelayed {
						r.t.Errorf("%s: clients go to %v; relayed: %v", when, got, relayed)
					}
				}
				replicasOf(r.t, p, isReachable)

				if err := r.DrainBackEnd(replica(1), "", time.Second, false); err != nil {
					r.t.Fatal(err)
				}
				want("after the drain", true)
				if r.DrainBackEnd(replica(2), "", 0, false) == nil {
					r.t.Error("the last replica is drained without force")
				}
				pass(2 * maxAbsence)
				healed.Store(true)
				r.resolveTo(1, 2)
				want("after the recovery", false)
			})
		})
	}
}
