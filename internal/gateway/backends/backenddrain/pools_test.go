package backenddrain

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
)

const (
	appPool = "pool://app"
	viaAPI  = "http://10.1.0.1:80/api/"
)

// load reloads with the given services, whose only backend is replica 1. Each is written as "NAME PATH", and then the
// pool if it has one.
func (r *rig) load(services ...string) {
	r.services = nil
	var pools []Backend
	for _, s := range services {
		words := append(strings.Fields(s), "")
		b := Backend{Service: words[0], ListedAs: "http://10.1.0.1:80" + words[1], Pool: words[2], AddressURI: func(netip.AddrPort) string { return "" }, CloseIdle: func() {}}
		if i := slices.IndexFunc(pools, func(p Backend) bool { return p.Pool == b.Pool }); i >= 0 {
			b.Backend = pools[i].Backend
		} else {
			b.Backend = &upstream.Backend{URI: replica(1), Addrs: func() []netip.AddrPort { return []netip.AddrPort{addrOf(1)} }, Probe: r.probe}
			upstream.New([]*upstream.Backend{b.Backend}, upstream.Options{}, slog.New(slog.DiscardHandler))
			if pool := b; b.Pool != "" {
				pool.Service, pool.ListedAs = b.Pool, replica(1)
				pools = append(pools, pool)
			}
		}
		r.services = append(r.services, b)
	}
	all := slices.Concat(r.services, pools)
	r.Configure(all, func(name string) string {
		if slices.ContainsFunc(all, func(b Backend) bool { return b.Service == name }) {
			return name
		}
		return ""
	})
}

func (r *rig) loadPool() { r.load("api /api/ "+appPool, "chat /ws "+appPool, "other /other/") }

func TestDrainBelongsToThePool(t *testing.T) {
	for change, c := range map[string]struct {
		services []string
		want     string
	}{
		"service removed": {[]string{"chat /ws " + appPool, "other /other/"}, "1/"},
		"path changed":    {[]string{"api /v2/ " + appPool, "chat /ws " + appPool, "other /other/"}, "1/1/"},
		"service leaves":  {[]string{"api /api/", "chat /ws " + appPool, "other /other/"}, "1/1/"},
		"pool renamed":    {[]string{"chat /ws pool://web", "other /other/"}, "1/"},
		"pool dissolved":  {[]string{"api /api/", "chat /ws", "other /other/"}, "1/1/"},
	} {
		for _, s := range []subject{{URI: viaAPI}, {"10.1.0.1:80", "api"}} {
			t.Run(change+" "+s.Service, func(t *testing.T) {
				standalone(t, func(r *rig) {
					r.loadPool()
					r.drainHere(s.URI, s.Service)
					r.load(c.services...)
					pass(time.Minute)
					r.want(c.want)
					r.loadPool()
					r.want("1/1/")
					r.load(c.services...)
					r.want(c.want)
					r.undrainHere("10.1.0.1:80", "")
					r.want(strings.ReplaceAll(c.want, "1", ""))
				})
			})
		}
	}
}

func TestUndrainBelongsToThePool(t *testing.T) {
	for _, s := range []subject{{URI: viaAPI}, {URI: "http://10.1.0.1:80/ws"}, {"10.1.0.1:80", "chat"}, {replica(1), appPool}} {
		for drain, other := range map[string]string{viaAPI: "", "10.1.0.1:80": "1"} {
			standalone(t, func(r *rig) {
				r.loadPool()
				r.drainHere(drain, "")
				r.undrainHere(s.URI, s.Service)
				r.want("//" + other)
				r.load("page / "+appPool, "other /other/")
				pass(time.Minute)
				r.want("/" + other)
				r.load("page /", "other /other/")
				r.want("/" + other)
			})
		}
	}
}

func TestPoolKeepsItsDrainThroughAnUpgradeUntilTheAddressLeaves(t *testing.T) {
	standalone(t, func(r *rig) {
		r.loadPool()
		r.drainHere(viaAPI, "")
		next := newRig(r.t, r.o.Tasks)
		next.load("chat /ws " + appPool)
		next.Restore(r.Snapshot())
		next.want("1")
		next.Configure(nil, sameName)
		next.loadPool()
		next.want("//")
	})
}
