package gateway

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const mayFollow = "Kz-Redirect: follow, optional"

// placements asks the first member n times, and counts the clients that it serves and those that it redirects to each member.
func (p *pair) placements(n int, lines ...string) (served int, redirected [2]int) {
	p.t.Helper()
	for range n {
		switch status, to, _ := p.ask(0, lines...); {
		case status == http.StatusSwitchingProtocols:
			served++
		case status == http.StatusFound && to >= 0:
			redirected[to]++
		default:
			p.t.Fatalf("status %d to member %d", status, to)
		}
	}
	return served, redirected
}

func TestFollowerIsNotRedirectedToTheMemberItHasReached(t *testing.T) {
	t.Parallel()
	p := newPair(t, [2]string{"127.0.151.1", "127.0.151.2"}, "")
	served, redirected := p.placements(40, mayFollow)
	if served == 0 || redirected[0] > 0 || redirected[1] == 0 {
		t.Errorf("%d served, %v redirected; want some served and the others sent to the second member", served, redirected)
	}
	p.wantOnlyRedirects()
}

// wantOnlyRedirects checks that no client is served whose redirect is not optional.
func (p *pair) wantOnlyRedirects() {
	p.t.Helper()
	for _, tokens := range []string{"follow", "follow, followed", "follow, always", "follow, optional, always"} {
		p.wantRedirectsToBoth("Kz-Redirect: " + tokens)
	}
}

// wantRedirectsToBoth checks that such clients are never served. They follow no redirect, so the balancer avoids the first
// member that misses them until the other one misses them too.
func (p *pair) wantRedirectsToBoth(header string) {
	p.t.Helper()
	eventually(p.t, header+" is redirected to both members", func() bool {
		served, redirected := p.placements(40, header)
		if served > 0 {
			p.t.Fatalf("%s: %d served", header, served)
		}
		return redirected[0] > 0 && redirected[1] > 0
	})
}

func TestKeptFollowerLearnsItsMember(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.151.3")
	port := freeport.New(t)
	start(t, balanced(ip, port, "echo"))
	c := mustEcho(t, ip, "ws://"+hostPort("balancer.example.com", port)+"/echo")
	if want := "ws://" + hostPort(ip, port) + "/echo"; c.URI() != want || c.Header().Get("Kz-Location") == "" {
		t.Errorf("connected to %s with %v, want %s without a redirect", c.URI(), c.Header(), want)
	}
}

func TestFollowerStaysInAStorm(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		network, properties string
		stays               bool
	}{
		"default":        {"127.0.152.", "", true},
		"written policy": {"127.0.153.", "<kz:balancer.policy>random</kz:balancer.policy>", false},
		"written mode":   {"127.0.154.", "<kz:balancer.mode>redirect</kz:balancer.mode>", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPairOf(t, [2]string{tt.network + "1", tt.network + "2"}, func(_ int, services string) string {
				return strings.Replace(services, "<type>balancer</type>", "<type>balancer</type><properties>"+tt.properties+"</properties>", 1)
			})
			table := p.gs[0].members.Table
			table.Set("third", &balance.Advert{State: balance.Up, Entries: []balance.Entry{{
				Balance: "ws://" + p.front + "/echo", Service: "echo", Type: "echo", Targets: []string{"ws://" + hostPort(tt.network+"3", p.port) + "/echo"},
			}}})
			table.Drop("third")
			if !tt.stays {
				p.wantRedirectsToBoth(mayFollow)
			} else if served, redirected := p.placements(40, mayFollow); served != 40 {
				t.Errorf("%d served, %v redirected", served, redirected)
			}
			p.wantOnlyRedirects()
		})
	}
}

// A request that waits for its backend is balanced again afterwards, and must not leave the connection behind.
func TestFollowerStaysAfterItsBackendHasAnswered(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.WriteHeader(http.StatusTeapot)
	}))
	t.Cleanup(backend.Close)
	p := newPairOf(t, [2]string{"127.0.155.1", "127.0.155.2"}, func(_ int, services string) string {
		return strings.Replace(services, "<type>echo</type>", "<connect>ws://"+backend.Listener.Addr().String()+"/</connect><type>proxy</type>"+
			"<connect-options><kz:connect.request>client</kz:connect.request></connect-options>", 1)
	})
	var answered int64
	for range 40 {
		if status, _, _ := p.ask(0, mayFollow); status == http.StatusTeapot {
			answered++
		}
	}
	if answered == 0 || answered != asked.Load() {
		t.Errorf("the backend was asked %d times, and %d clients got its response", asked.Load(), answered)
	}
}

func TestClientThatWaitsForItsBackendTakesOneTurn(t *testing.T) {
	t.Parallel()
	var asked [2]atomic.Int64
	p := newPairOf(t, [2]string{"127.0.155.3", "127.0.155.4"}, func(i int, services string) string {
		backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			asked[i].Add(1)
			w.WriteHeader(http.StatusTeapot)
		}))
		t.Cleanup(backend.Close)
		return strings.NewReplacer(
			"<type>balancer</type>", "<type>balancer</type><properties><kz:balancer.policy>round-robin</kz:balancer.policy></properties>",
			"<type>echo</type>", "<connect>ws://"+backend.Listener.Addr().String()+"/</connect><type>proxy</type>"+
				"<connect-options><kz:connect.request>client</kz:connect.request></connect-options>").Replace(services)
	})
	var clients int64
	eventually(t, "each member to serve ten clients", func() bool {
		p.ask(0)
		clients++
		return asked[0].Load() >= 10 && asked[1].Load() >= 10
	})
	if a, b := asked[0].Load(), asked[1].Load(); a+b != clients {
		t.Errorf("%d clients caused %d and %d backend handshakes", clients, a, b)
	}
}
