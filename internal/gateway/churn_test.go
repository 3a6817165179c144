package gateway

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

var (
	churnSeeds = flag.Uint64("churn.seeds", 1, "seeds with which each service is churned")
	churnTime  = flag.Duration("churn.time", 3*time.Second, "duration of each churn")
)

const (
	churnHandover = "<kz:handover>any-end</kz:handover>"
	churnGrace    = "<kz:client.grace>2 seconds</kz:client.grace><kz:client.window>64k</kz:client.window>"
)

func churnMaximum(n int) string { return fmt.Sprintf("<kz:connect.maximum>%d</kz:connect.maximum>", n) }

// A churnedService has the properties of each of its configurations. If there are several, it is reloaded in turn.
type churnedService struct {
	kind       string
	properties []string
}

func (s churnedService) config(n int, at, backend string) string {
	scheme, properties := "ws", s.properties[n%len(s.properties)]
	if s.kind == "http.proxy" {
		scheme, properties = "http", properties+"<kz:response.timeout>1 second</kz:response.timeout>"
	}
	more := fmt.Sprintf("<connect>%s://%s/</connect><properties>%s</properties>", scheme, backend, properties)
	if s.kind == "proxy" {
		more += "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"
	}
	return serviceXML("app", s.kind, scheme+"://"+at+"/", more)
}

func TestNothingIsLeftAfterChurn(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	both := churnHandover + churnGrace
	reloads := []string{both + churnMaximum(6), churnGrace + churnMaximum(2), both, churnMaximum(6), churnHandover + churnMaximum(2)}
	for name, s := range map[string]churnedService{
		"two slots":          {"http.proxy", []string{both + churnMaximum(2)}},
		"many slots":         {"http.proxy", []string{both + churnMaximum(12)}},
		"no handover":        {"http.proxy", []string{churnGrace + churnMaximum(6)}},
		"no grace":           {"http.proxy", []string{churnHandover + churnMaximum(2)}},
		"reloads":            {"http.proxy", reloads},
		"proxy":              {"proxy", []string{both + churnMaximum(6) + "<kz:connect.handshakes>2</kz:connect.handshakes>"}},
		"proxy with reloads": {"proxy", reloads},
	} {
		for seed := range *churnSeeds {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				t.Parallel()
				s.churn(t, seed)
			})
		}
	}
}

func (s churnedService) churn(t *testing.T, seed uint64) {
	backend, at := newChurnBackend(t), localAddr(t)
	g := startReloading(t, s.config(0, at, backend.addr))
	ctx, cancel := context.WithTimeout(t.Context(), *churnTime)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	clients.Go(func() { churn(ctx, at, seed) })
	for n := 1; len(s.properties) > 1 && ctx.Err() == nil; n++ {
		time.Sleep(10 * churnDelay)
		g.reload(s.config(n, at, backend.addr))
	}
	clients.Wait()

	var left []string
	defer func() {
		if t.Failed() {
			t.Log("left:", strings.Join(left, "; "))
		}
	}()
	eventually(t, "all is quiet", func() bool {
		time.Sleep(100 * time.Millisecond) // a scrape is expensive
		left = leftovers(g.Gateway, backend)
		return len(left) == 0
	})
	if stats := g.listeners.Engine.Stats(); stats.Panics > 0 {
		t.Errorf("%d panics", stats.Panics)
	}
	if r := get(t, at, "/", at, upgradeHeaders...); r.StatusCode != 101 {
		t.Errorf("a new client gets %s", r.Status)
	}
}

// leftovers describes what g and its backend hold for clients.
func leftovers(g *Gateway, backend *churnBackend) (left []string) {
	if u := appPool(g).Usage(); u != (upstream.Usage{}) {
		left = append(left, fmt.Sprintf("%+v", u))
	}
	if n := backend.busy.Load(); n > 0 {
		left = append(left, fmt.Sprint(n, " clients at the backend"))
	}
	for key, value := range g.scrape() {
		name, _, _ := strings.Cut(key, " ")
		if value != 0 && (name == "sessions" || name == "resumable_absent" || name == "upstream_connections" && strings.Contains(key, "ws://")) {
			left = append(left, fmt.Sprint(key, " = ", value))
		}
	}
	return left
}
