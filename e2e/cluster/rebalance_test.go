//go:build linux

package cluster

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// publicService renders a service at the address that all members share.
func publicService(kind, scheme, connect string) string {
	return "<service><name>" + kind + "</name><accept>" + scheme + "://{balancer}/chat/</accept>" + connect +
		"<type>" + kind + "</type>" + harness.Options(scheme+".bind", "{ip}:{port}") + "</service>"
}

func TestOrdinaryClientsEvenOut(t *testing.T) {
	t.Parallel()
	const option = "<kz:gateway><kz:rebalance.rate>50</kz:rebalance.rate><kz:rebalance.clients>all</kz:rebalance.clients>" +
		"<kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>"
	t.Run("fourth host, http.proxy, least connections", func(t *testing.T) {
		t.Parallel()
		r := harness.NewRig(t, 4)
		backend := harness.WSBackend(t, r.Network+".9", quietBackend)
		r.RunCluster(option + publicService("http.proxy", "http", "<connect>http://"+backend.Addr+"/</connect>"))
		evenOut(t, r, 1, func(addrs []string, at map[string]int) string {
			return slices.MinFunc(addrs, func(a, b string) int { return at[a] - at[b] })
		})
	})
	t.Run("third host, balancer and proxy, round robin", func(t *testing.T) {
		t.Parallel()
		r := harness.NewRig(t, 3)
		backend := harness.WSBackend(t, r.Network+".9", quietBackend)
		r.RunCluster(option + publicService("balancer", "ws", "") +
			harness.Svc("chat", "proxy", "ws", "/own", "<connect>ws://"+backend.Addr+"/</connect><balance>ws://{balancer}/chat/</balance>", ""))
		turn := 0
		evenOut(t, r, 3, func(addrs []string, _ map[string]int) string { turn++; return addrs[turn%len(addrs)] })
	})
}

// evenOut connects 300 clients while the last member is down, starts it, and reloads another in the middle of the rebalancing.
func evenOut(t *testing.T, r *harness.Rig, closesPerMove int, pick func(addrs []string, at map[string]int) string) {
	const clients = 300
	first, last, share := r.Members[0], r.Members[len(r.Members)-1], clients/len(r.Members)
	last.Terminate()
	var addrs []string
	for _, m := range r.Members {
		addrs = append(addrs, m.Addr())
	}
	var hasJoined atomic.Bool
	a := newAudience(t, clients, harness.Plain, "ws://"+r.Authority()+"/chat/", func(at map[string]int) string {
		if hasJoined.Load() {
			return pick(addrs, at)
		}
		return pick(addrs[:len(addrs)-1], at)
	})
	r.LaunchAgain(last)
	last.WaitFor(harness.Started, last.Began, harness.Patience)
	hasJoined.Store(true)
	a.await(t, "a first move", func(s audienceState) bool { return s.at[last.Addr()] > 0 })
	first.Reload()
	first.WaitFor("rebalancing finished", 0, 3*harness.Patience)
	s := a.await(t, "each member within 15% of the mean", func(s audienceState) bool {
		return s.connected == clients && !slices.ContainsFunc(addrs, func(addr string) bool { return max(s.at[addr]-share, share-s.at[addr]) > share*15/100 })
	})
	t.Logf("%v after %d closes of %d clients; %d had to move", s.at, s.codes[1012], len(s.closes), share)
	if limit := share * 13 / 10; len(s.closes) > limit || s.codes[1012] > closesPerMove*limit || len(s.codes) != 1 {
		t.Errorf("close codes %v; want only 1012, at most %d times and for %d clients", s.codes, closesPerMove*limit, limit)
	}
}

func TestKickWithCodeAndRate(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	backend := harness.WSBackend(t, r.Network+".9", quietBackend)
	r.RunEach(func(i int) string {
		scheme := []string{"ws", "http"}[i]
		return publicService([]string{"proxy", "http.proxy"}[i], scheme, "<connect>"+scheme+"://"+backend.Addr+"/</connect>")
	})
	turn, m := 0, r.Members[0]
	a := newAudience(t, 40, harness.Plain, "ws://"+r.Authority()+"/chat/", func(map[string]int) string { turn++; return r.Members[turn%2].Addr() })
	m.WantSaid("sessions --limit 1", "of 40")
	began := time.Now()
	said := m.Command("kick", "--yes", "--max", "30", "--code", "1012", "--rate", "10", "type~proxy")
	if took := time.Since(began); took < 2*time.Second || !strings.Contains(said, "30 sessions closed") {
		t.Errorf("after %v: %s", took, said)
	}
	a.await(t, "30 clients closed once each with 1012", func(s audienceState) bool {
		return s.connected == 40 && s.codes[1012] == 30 && len(s.closes) == 30
	})
	m.Command("kick", "--yes", "--max", "1", "type~proxy")
	a.await(t, "1000 by default", func(s audienceState) bool { return s.codes[1000] == 1 })
}
