package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

const probesHealth = "<kz:connect.probe>/health</kz:connect.probe>"

// A checkedServer serves all clients, whatever its /health says. That fails until healthy is set.
type checkedServer struct {
	*chatServer
	healthy atomic.Bool
}

func newCheckedServer(t *testing.T, name string) *checkedServer {
	s := new(checkedServer)
	s.chatServer = newChatServerWith(t, name, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health" && !s.healthy.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	return s
}

// gauge returns the sum of all series of a metric.
func (g *Gateway) gauge(of *metrics.Metric) (sum float64) {
	for key, v := range g.scrape() {
		if strings.HasPrefix(key, strings.TrimPrefix(of.Name, "gateway_")+" ") {
			sum += v
		}
	}
	return sum
}

func TestFailingProbeAndServedClientsAreBothVisible(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			var log testkit.Log
			at, backend := localAddr(t), newCheckedServer(t, "one")
			g := startWith(t, &log, kind.xml("app", at, "a", properties(probesHealth), backend.chatServer))
			g.wantTrouble(t, "back_end_down", "/health with 503", "clients are still forwarded")
			reply, _ := chat(t, at, "a")
			wantReply(t, reply, "one  hi")
			g.wantTrouble(t, "back_end_down", "/health with 503", "clients are still served")
			s := g.services.Services()[0]
			if b := s.BackEnds[0]; s.Health != api.Impaired || b.State != "down" || !strings.Contains(b.Reason, "still serves") || g.gauge(metrics.UpstreamUp) != 0 {
				t.Errorf("%+v, up: %v", s, g.gauge(metrics.UpstreamUp))
			}
			if !strings.Contains(strings.Join(s.Troubles, "\n"), "no backend passes its health check, but clients are still served") {
				t.Errorf("the troubles do not say why the service is only impaired: %q", s.Troubles)
			}
			backend.healthy.Store(true)
			eventually(t, "the backend to be up", func() bool { return g.gauge(metrics.UpstreamUp) == 1 })
			g.wantTrouble(t, "")
			eventually(t, "both log lines", func() bool {
				return strings.Count(log.String(), "health check failed") == 1 && strings.Contains(log.String(), "health check passed")
			})
		})
	}
}

func TestUnhealthyRefuse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		kind          proxyKind
		options, want string
	}{
		{"proxy", wsProxyKind, "", "1013"},
		{"forwarded handshake", wsProxyKind, "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>", "503"},
		{"http.proxy", httpProxyKind, "", "503"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			at, backend := localAddr(t), newCheckedServer(t, "one")
			g := start(t, c.kind.xml("app", at, "a", properties(probesHealth, "<kz:connect.unhealthy>refuse</kz:connect.unhealthy>")+c.options, backend.chatServer))
			g.wantTrouble(t, "back_end_down", "its clients are rejected")
			if reply, _ := chat(t, at, "a"); !strings.Contains(<-reply, c.want) {
				t.Errorf("the client did not get %s", c.want)
			}
			if s := g.services.Services()[0]; s.Health != api.Failing {
				t.Errorf("%+v", s)
			}
			backend.healthy.Store(true)
			eventually(t, "the backend to be back", g.services.list[0].isHealthy)
			g.wantTrouble(t, "")
			reply, _ := chat(t, at, "a")
			wantReply(t, reply, "one  hi")
		})
	}
}

func TestSplitRoomsAreReportedAndReunited(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			at, substitute, home := localAddr(t), newCheckedServer(t, "substitute"), newCheckedServer(t, "home")
			substitute.healthy.Store(true)
			rooms := func(rehome string) string { // the backup is the home of no room
				return kind.xml("docs", at, "a", properties(probesHealth, "<kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>query:room</kz:connect.hash>",
					"<kz:connect.weights>0,1</kz:connect.weights><kz:connect.rehome>"+rehome+"</kz:connect.rehome>"), substitute.chatServer, home.chatServer)
			}
			join := func(room int, want string) *client.Conn {
				c := testkit.Must(dialAs(t, "127.0.0.1", fmt.Sprintf("ws://%s/a/?room=%d", at, room)))
				write(t, c, "hi")
				if got := read(t, c); got != want+"  hi" {
					t.Fatalf("room %d: %q, want it from %s", room, got, want)
				}
				return c
			}
			r := startReloading(t, rooms("off"))
			r.wantTrouble(t, "back_end_down", "new clients go to the other backends")
			var early []*client.Conn
			for room := range 25 {
				early = append(early, join(room, "substitute"))
			}
			home.healthy.Store(true)
			r.wantTrouble(t, "rooms_split", "than 25 of", "kz:connect.rehome")
			late := join(0, "home")
			if n := r.gauge(metrics.UpstreamDisplaced); n != 25 {
				t.Errorf("%v clients are displaced, want 25", n)
			}
			r.reload(rooms("on"))
			for _, c := range early {
				if code := closed(t, c); code != wsproto.CodeServiceRestart {
					t.Errorf("closed with %d", code)
				}
			}
			r.wantTrouble(t, "")
			write(t, late, "still here")
			read(t, late)
		})
	}
}

func TestMemberReturnsAtAnotherAddress(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"after the failure is noticed", "before"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			seed := localAddr(t)
			member := func(name, at string) *Gateway {
				return start(t, fmt.Sprintf("<cluster><name>%s</name><accept>tcp://%s</accept><connect>tcp://%s</connect><kz:name>%s</kz:name></cluster>", seed, at, seed, name)+
					echoAt("echo", "ws://"+localAddr(t)+"/", ""))
			}
			sees := func(g *Gateway, name string, other *Gateway, state api.State) func() bool {
				return func() bool {
					list := g.members.Others()
					return len(list) == 1 && list[0].Name == name && list[0].ID == other.members.ID && list[0].State == state
				}
			}
			stays, crashes := member("a", seed), member("b", localAddr(t))
			eventually(t, "the first process", sees(stays, "b", crashes, api.Up))
			if order != "before" {
				crashes.members.Joined.Shutdown()
				eventually(t, "its failure", sees(stays, "b", crashes, api.Failed))
			}
			returns := member("b", localAddr(t))
			crashes.members.Joined.Shutdown()
			eventually(t, "the second process alone", sees(stays, "b", returns, api.Up))
			eventually(t, "the same at that process", sees(returns, "a", stays, api.Up))
		})
	}
}
