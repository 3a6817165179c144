//go:build !race

package cluster

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"
)

func TestEphemeralMembersAreForgottenWhenDNSDropsThem(t *testing.T) {
	simulate(t, 21, func(s *sim) {
		at := func(i int) netip.AddrPort { return netip.MustParseAddrPort(memName(i)) }
		var dns atomic.Value
		const neverStarted = 5
		all := []netip.Addr{at(1).Addr(), at(2).Addr(), at(3).Addr(), at(4).Addr(), at(neverStarted).Addr()}
		dns.Store(fakeDNS{"pods.test": all})
		for i := 1; i < neverStarted; i++ {
			s.start(i, func(o *Options) {
				o.Ephemeral, o.Seeds = i == 1, []string{fmt.Sprint("pods.test:", at(1).Port())}
				o.lookup = func(ctx context.Context, network, host string) ([]netip.Addr, error) {
					return dns.Load().(fakeDNS).lookup(ctx, network, host)
				}
			})
		}
		s.within(time.Minute, "formed", s.whole)
		_ = s.nodes[memName(3)].Leave(context.Background())
		s.kill(memName(3))
		s.kill(memName(4))

		ephemeral, lasting := s.nodes[memName(1)], s.nodes[memName(2)]
		for _, step := range []struct {
			name string
			dns  fakeDNS
			want int
		}{
			{"all are listed", fakeDNS{"pods.test": all}, 3},
			{"DNS fails", fakeDNS{}, 3},
			{"no other is listed, but one is online", fakeDNS{"pods.test": all[:1]}, 1},
		} {
			dns.Store(step.dns)
			time.Sleep(2 * lookEvery)
			if got, without := len(ephemeral.Others()), len(lasting.Others()); got != step.want || without != 3 {
				t.Errorf("%s: %d others, and %d without the option; want %d and 3", step.name, got, without, step.want)
			}
		}
		ephemeral.heal.mu.Lock()
		defer ephemeral.heal.mu.Unlock()
		for a, c := range ephemeral.heal.known {
			if a != at(2) && !c.heard { // the lasting member still gossips about the others
				t.Errorf("still looking for %v", a)
			}
		}
	})
}
