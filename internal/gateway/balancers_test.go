package gateway

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A pair is two members with an echo service each behind one balancer URI.
type pair struct {
	t     *testing.T
	ips   [2]string
	port  int
	gs    [2]*Gateway
	front string // authority of the balancer
}

// newPair starts them; gateway is the kz:gateway element's content of the first.
func newPair(t *testing.T, ips [2]string, gateway string) *pair {
	t.Helper()
	return newPairOf(t, ips, func(i int, services string) string {
		if i == 0 && gateway != "" {
			return "<kz:gateway>" + gateway + "</kz:gateway>" + services
		}
		return services
	})
}

// newPairOf starts them with what edit makes of their services.
func newPairOf(t *testing.T, ips [2]string, edit func(i int, services string) string) *pair {
	t.Helper()
	p := &pair{t: t, ips: ips, port: freeport.New(t)}
	p.front = fmt.Sprintf("balancer.example.com:%d", p.port)
	gossip := freeport.New(t)
	for i, ip := range ips {
		p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, "", hostPort(ips[0], gossip))+edit(i, balanced(ip, p.port, "echo")))
	}
	for i := range p.gs {
		p.eventuallyOffers(i, 0, 1)
	}
	return p
}

// eventuallyOffers waits until member i sends clients to exactly those members.
func (p *pair) eventuallyOffers(i int, want ...int) {
	p.t.Helper()
	eventually(p.t, fmt.Sprintf("member %d offers %v", i, want), func() bool {
		var uris []string
		for _, m := range p.gs[i].members.Table.Snapshot() {
			for _, t := range m.Targets {
				if !t.Suspect && !t.LinkDown {
					uris = append(uris, t.URI)
				}
			}
		}
		ok := len(uris) == len(want)
		for _, w := range want {
			ok = ok && strings.Contains(strings.Join(uris, " "), p.ips[w])
		}
		return ok
	})
}

// connectUntilEachServes calls connect until each member serves n more clients. No fixed number of calls is enough: on a
// busy machine a member can miss three probes of its client port, and then gets no clients until it passes one.
func (p *pair) connectUntilEachServes(n int, connect func()) {
	p.t.Helper()
	var before [2]int
	for i, g := range p.gs {
		before[i] = g.services.served()
	}
	for served := 1; served <= n; served++ {
		eventually(p.t, fmt.Sprintf("each member to serve %d of the clients", served), func() bool {
			connect()
			return p.gs[0].services.served() >= before[0]+served && p.gs[1].services.served() >= before[1]+served
		})
	}
}

// ask sends an upgrade to the balancer at member i. It gives the status, the member a
// redirect leads to, or -1, and the cookie.
func (p *pair) ask(i int, lines ...string) (status, to int, cookie string) {
	p.t.Helper()
	r := get(p.t, hostPort(p.ips[i], p.port), "/echo", p.front, with(upgradeHeaders, lines...)...)
	to = -1
	for j, ip := range p.ips {
		if strings.Contains(r.Header.Get("Location"), ip) {
			to = j
		}
	}
	cookie, _, _ = strings.Cut(r.Header.Get("Set-Cookie"), ";")
	return r.StatusCode, to, cookie
}

// plainClient follows no redirects, as most libraries.
func plainClient(o *client.Options) { o.MaxRedirects = -1 }

// A client that knows nothing of redirects gets in at the public address,
// wherever the policy has it served.
func TestPlainClientsStayAtThePublicAddress(t *testing.T) {
	t.Parallel()
	p := newPairOf(t, [2]string{"127.0.51.1", "127.0.51.2"}, func(_ int, services string) string { return spread(services) })
	uri := "ws://" + p.front + "/echo"
	p.connectUntilEachServes(4, func() { mustEcho(t, p.ips[0], uri, plainClient) })
	if status, to, _ := p.ask(0, follows); status != 302 || to < 0 {
		t.Errorf("a client that asks for a redirect gets %d to %d", status, to)
	}
}

// An upgrade at a balancer for HTTP is redirected, as all that it is asked: neither it nor another
// member can serve it here.
func TestUpgradeAtHTTPBalancer(t *testing.T) {
	ip := freeport.Loopback("127.0.0.130")
	port := freeport.New(t)
	at, public := hostPort(ip, port), fmt.Sprintf("balancer.example.com:%d", port)
	start(t, "<service><name>balancer</name><accept>http://"+public+"/</accept><type>balancer</type><accept-options><http.bind>"+at+"</http.bind></accept-options></service>"+
		"<service><name>proxy</name><accept>http://"+at+"/</accept><connect>http://127.0.0.1:9/</connect><balance>http://"+public+"/</balance><type>http.proxy</type></service>")
	r := get(t, at, "/", public, upgradeHeaders...)
	if to := r.Header.Get("Location"); r.StatusCode != 302 || !strings.HasSuffix(to, "//"+at+"/") {
		t.Errorf("%s to %q, want a redirect to the proxy", r.Status, to)
	}
}

// A balancer for HTTP redirects to services for WebSockets when there are no others, and an
// emulated client to the path it asked for.
func TestHTTPBalancerOfWebSockets(t *testing.T) {
	ip := freeport.Loopback("127.0.0.131")
	port := freeport.New(t)
	at, public := hostPort(ip, port), fmt.Sprintf("balancer.example.com:%d", port)
	start(t, "<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>"+
		"<service><name>balancer</name><accept>http://"+public+"/echo</accept><type>balancer</type><accept-options><http.bind>"+at+"</http.bind></accept-options></service>"+
		"<service><name>echo</name><accept>ws://"+at+"/echo</accept><balance>http://"+public+"/echo</balance><type>echo</type></service>")
	for _, tt := range []struct {
		target, to string
		lines      []string
	}{
		{"/echo", "/echo", nil}, {"/echo", "/echo", upgradeHeaders}, {"/echo/;e/cbm?a=b", "/echo/;e/cbm?a=b", nil},
	} {
		r := get(t, at, tt.target, public, tt.lines...)
		if to := r.Header.Get("Location"); r.StatusCode != 302 || to != "http://"+at+tt.to {
			t.Errorf("%s: %s to %q, want a redirect to %s", tt.target, r.Status, to, tt.to)
		}
	}
}

// A member without room is no longer handed out, answers at the balancer URI
// all the same, and is handed out again when it has room.
func TestFullMemberIsPassedOver(t *testing.T) {
	t.Parallel()
	p := newPair(t, [2]string{"127.0.52.1", "127.0.52.2"}, "<kz:maximum.connections>20</kz:maximum.connections>")
	own := fmt.Sprintf("ws://%s/echo", hostPort(p.ips[0], p.port))
	for range 20 {
		mustEcho(t, p.ips[0], own)
	}
	p.eventuallyOffers(0, 1)
	p.eventuallyOffers(1, 1)
	for i := range p.gs {
		if status, to, _ := p.ask(i, follows); status != 302 || to != 1 {
			t.Errorf("member %d answers %d to member %d, want a redirect to the one with room", i, status, to)
		}
	}
	if r := get(t, hostPort(p.ips[0], p.port), "/echo", p.front, upgradeHeaders...); r.StatusCode != 503 || r.Header.Get("Retry-After") == "" {
		t.Errorf("a client that follows no redirect gets %s at the full member, want 503 with Retry-After", r.Status)
	}
	if err := (&condition{own: p.gs[0].members.Own}).Ready(netip.Addr{}); err == nil {
		t.Error("the full member is ready for more clients")
	}
	if r := get(t, hostPort(p.ips[0], p.port), "/echo", hostPort(p.ips[0], p.port), upgradeHeaders...); r.StatusCode != 503 || r.Header.Get("Retry-After") == "" {
		t.Errorf("one client too many: %s, want 503 with Retry-After", r.Status)
	}
	session.CloseSome(p.gs[0].workers(), 10, wsproto.Code(p.gs[0].cfg.Gateway.DrainCloseCode), nil)
	p.eventuallyOffers(1, 0, 1)
}

// With the mode relay, a full member tells nobody of another one's own address either: the client
// comes again, and a load balancer before the members may find one with room.
func TestFullMemberThatRelays(t *testing.T) {
	t.Parallel()
	p := newPairOf(t, [2]string{"127.0.52.3", "127.0.52.4"}, func(i int, services string) string {
		services = strings.Replace(services, "<type>balancer</type>", "<type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode></properties>", 1)
		if i == 0 {
			services = "<kz:gateway><kz:maximum.connections>20</kz:maximum.connections></kz:gateway>" + services
		}
		return services
	})
	for range 20 {
		mustEcho(t, p.ips[0], fmt.Sprintf("ws://%s/echo", hostPort(p.ips[0], p.port)))
	}
	for _, lines := range [][]string{nil, {follows}} {
		if r := get(t, hostPort(p.ips[0], p.port), "/echo", p.front, with(upgradeHeaders, lines...)...); r.StatusCode != 503 || r.Header.Get("Retry-After") == "" {
			t.Errorf("a client with %q gets %s, want 503 with Retry-After", lines, r.Status)
		}
	}
}

// A clientAt has an address and nothing else.
type clientAt netip.AddrPort

func (c clientAt) RemoteAddr() netip.AddrPort { return netip.AddrPort(c) }

// Neither sending a client on nor serving it here costs an allocation.
func TestBalanceAllocations(t *testing.T) {
	ip := freeport.Loopback("127.0.0.56")
	g := start(t, balanced(ip, freeport.New(t), "echo"))
	var route *front.Route
	for r := range g.refusals.ByRoute {
		if r != nil && r.Balancer != nil {
			route = r
		}
	}
	for _, lines := range []string{"", follows + "\r\n"} {
		var r http1.Request
		if _, err := r.Parse([]byte("GET /echo HTTP/1.1\r\nHost: b\r\n"+lines+"\r\n"), http1.Limits{}); err != nil {
			t.Fatal(err)
		}
		var a front.Decision
		q := &front.Query{Request: &r, Transport: clientAt(netip.AddrPortFrom(netip.MustParseAddr(ip), 0))}
		if n := testing.AllocsPerRun(200, func() { route.Balancer.Balance(q, &a) }); n != 0 || a.Action == front.ActionNone {
			t.Errorf("%q: %v allocations for action %d", lines, n, a.Action)
		}
	}
}

// A member that is being stopped opens no new tunnels: its clients would be
// let in only to be cut.
func TestNoTunnelsInADrain(t *testing.T) {
	t.Parallel()
	p := newPair(t, [2]string{"127.0.60.1", "127.0.60.2"}, "")
	for _, s := range p.gs[0].services.list {
		for _, r := range s.routes {
			r.Draining.Store(true)
		}
	}
	for range 10 {
		if status, _, _ := p.ask(0); status != 503 {
			t.Fatalf("a plain client gets %d, want 503", status)
		}
	}
}

// A member that lives, but whose port for clients is closed, keeps nobody: not
// those with its cookie, and soon not those without.
func TestMemberBehindAClosedDoor(t *testing.T) {
	t.Parallel()
	p := newPair(t, [2]string{"127.0.53.1", "127.0.53.2"}, "")
	var cookie string
	eventually(t, "client sent to the first member, which takes clients", func() bool {
		_, to, c := p.ask(1, follows)
		if to == 0 {
			cookie = c
		}
		return cookie != ""
	})
	// Only a port that has been open counts against its member. The second probe follows the response to the first.
	eventually(t, "second connection of a client goes where its first went, and that port is probed", func() bool {
		_, to, _ := p.ask(1, follows, "Cookie: "+cookie)
		return to == 0 && p.gs[0].listeners.Engine.Stats().Accepted >= 2
	})
	p.gs[0].listeners.Close()
	eventually(t, "client returns to the other member", func() bool {
		_, to, _ := p.ask(1, follows, "Cookie: "+cookie)
		return to == 1
	})
	p.eventuallyOffers(1, 1)
	mustEcho(t, p.ips[1], "ws://"+p.front+"/echo", plainClient)
}

// A client that is redirected to a member which it cannot reach goes to another one when it comes back,
// however long that takes it. One that has arrived there gets there again.
func TestClientWithAClosedWayGoesElsewhere(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	p := newPair(t, [2]string{"127.0.53.5", "127.0.53.6"}, "")
	first := func() (cookie string) {
		t.Helper()
		eventually(t, "client sent to the first member", func() bool {
			_, to, c := p.ask(1, follows)
			cookie = c
			return to == 0
		})
		return cookie
	}
	cookie := first()
	eventually(t, "the first member is known to take clients", func() bool {
		_, to, _ := p.ask(1, follows, "Cookie: "+cookie)
		return to == 0
	})
	arrive := func(i int) { mustEcho(t, p.ips[i], fmt.Sprintf("ws://%s/echo", hostPort(p.ips[i], p.port))) }
	arrive(0)
	time.Sleep(2500 * time.Millisecond) // until the first member has told twice who has come
	eventually(t, "a client with a connection there gets there again", func() bool {
		_, to, _ := p.ask(1, follows, "Cookie: "+cookie)
		return to == 0
	})
	arrive(0)
	first()
	in := 0                                                                              // so many times in a row it got in elsewhere
	for end := time.Now().Add(time.Minute); in < 15; time.Sleep(20 * time.Millisecond) { // a busy member loses reports of who has come
		if _, to, _ := p.ask(1, follows); to == 1 {
			arrive(1)
			in++
		} else {
			in = 0
		}
		if time.Now().After(end) {
			t.Fatal("the client does not go elsewhere")
		}
	}
	p.gs[1].wantTrouble(t, "member_unreached", p.ips[0], fmt.Sprintf("port %d", p.port))
}

// Whoever is refused at a service's own address has arrived there all the same.
func TestWhoArrives(t *testing.T) {
	ip := freeport.Loopback("127.0.53.7")
	port := freeport.New(t)
	at := hostPort(ip, port)
	g := start(t, balanced(ip, port, "echo")+
		"<service><name>news</name><accept>sse://"+at+"/news</accept><connect>tcp://127.0.0.1:9</connect><type>broadcast</type></service>")
	arrives := func(host, target string, lines ...string) bool {
		g.members.Arrivals.Append(nil)
		get(t, at, target, host, lines...)
		return g.members.Arrivals.Append(nil)[1] == 1
	}
	foreign := "Origin: http://elsewhere.example.com"
	for _, c := range []struct {
		what, host, target string
		want               bool
		lines              []string
	}{
		{"a WebSocket", at, "/echo", true, upgradeHeaders},
		{"one of a page that may not use it", at, "/echo", true, with(upgradeHeaders, foreign)},
		{"an emulated one", at, "/echo/;e/cbm", true, []string{foreign}},
		{"an event stream", at, "/news", true, []string{foreign}},
		{"a WebSocket at the balancer", fmt.Sprintf("balancer.example.com:%d", port), "/echo", false, upgradeHeaders},
		{"one from another member", at, "/echo", false, with(upgradeHeaders, front.RelayedClient+": 1")},
	} {
		if got := arrives(c.host, c.target, c.lines...); got != c.want {
			t.Errorf("%s: arrived %v, want %v", c.what, got, c.want)
		}
	}
}

// With the mode relay nobody is told of a member's own address, which on Kubernetes for example
// cannot be reached from outside: neither pages in a browser nor KAAZING Gateway's.
func TestRelayRedirectsNobody(t *testing.T) {
	t.Parallel()
	p := newPairOf(t, [2]string{"127.0.51.3", "127.0.51.4"}, func(_ int, services string) string {
		return strings.Replace(services, "<type>balancer</type>",
			"<type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode><kz:balancer.policy>round-robin</kz:balancer.policy></properties>", 1)
	})
	uri := "ws://" + p.front + "/echo"
	for range 2 {
		if status, _, cookie := p.ask(0, "Sec-WebSocket-Protocol: "+wsx.Subprotocol); status != 101 || cookie == "" {
			t.Errorf("KAAZING Gateway's client gets %d and the cookie %q, which is to bring it back to its member", status, cookie)
		}
	}
	p.connectUntilEachServes(2, func() {
		for _, inBand := range []bool{false, true} {
			mustEcho(t, p.ips[0], uri, plainClient, func(o *client.Options) { o.InBand = inBand })
		}
		c, err := vendorclient.Dial(t.Context(), uri, vendorclient.Options{DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr != p.front {
				t.Errorf("KAAZING Gateway's client was sent to %s", addr)
			}
			return new(net.Dialer).DialContext(ctx, network, hostPort(p.ips[0], p.port))
		}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Abort() })
		if c.Emulated() {
			t.Error("KAAZING Gateway's client had to do without WebSocket")
		}
	})
}

// Behind a load balancer that ends TLS, no client is to hear of a member's own address. Members reach
// each other as they listen, in plain text.
func TestRelayBehindTLS(t *testing.T) {
	t.Parallel()
	mode := strings.NewReplacer("ws://", "wss://", "ws.bind>", "wss.bind>",
		"<type>balancer</type>", "<type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode><kz:balancer.policy>random</kz:balancer.policy></properties>",
		"<accept-options>", "<accept-options><ssl.encryption>disabled</ssl.encryption>",
		"<type>echo</type>", "<type>echo</type><accept-options><ssl.encryption>disabled</ssl.encryption></accept-options>")
	p := newPairOf(t, [2]string{"127.0.62.1", "127.0.62.2"}, func(_ int, services string) string { return mode.Replace(services) })
	inBand := func(o *client.Options) { o.InBand = true } // as clients in pages ask
	p.connectUntilEachServes(4, func() {
		mustEcho(t, p.ips[0], "ws://"+p.front+"/echo", plainClient)
		mustEcho(t, p.ips[0], "ws://"+p.front+"/echo", plainClient, inBand)
	})
}

// A balancer's login holds for KAAZING Gateway's clients as well, who log in inside the WebSocket: the
// services behind it may rely on it where members cannot be reached directly.
func TestRelayAsksForLogin(t *testing.T) {
	ip := freeport.Loopback("127.0.0.139")
	port := freeport.New(t)
	public := fmt.Sprintf("balancer.example.com:%d", port)
	s := newStage(t)
	start(t, s.realm("Application Basic", "")+
		"<service><name>balancer</name><accept>ws://"+public+"/echo</accept><type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode></properties>"+
		"<accept-options><ws.bind>"+hostPort(ip, port)+"</ws.bind></accept-options>"+protected+"</service>"+
		"<service><name>echo</name><accept>ws://"+hostPort(ip, freeport.New(t))+"/echo</accept><balance>ws://"+public+"/echo</balance><type>echo</type></service>")
	for _, knows := range []bool{false, true} {
		c, err := vendorclient.Dial(t.Context(), "ws://"+public+"/echo", vendorclient.Options{
			Challenge: func(vendorclient.Challenge) (string, bool) { return "Basic " + token("joe"), knows },
			DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, strings.Replace(addr, public, hostPort(ip, port), 1))
			},
		})
		if err == nil {
			c.Abort()
		}
		if knows != (err == nil) {
			t.Errorf("a client that knows the password, %v, gets in: %v", knows, err)
		}
	}
}

// A service that does without a kind of client does so behind a balancer as well.
func TestBalancerObeysCarriers(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.141")
	for _, c := range []struct {
		scheme          string
		plain, extended int // status
	}{{"ws", 101, 101}, {"wsx", 404, 101}, {"wse", 404, 404}} {
		port := freeport.New(t)
		public := fmt.Sprintf("balancer.example.com:%d", port)
		start(t, "<service><name>balancer</name><accept>ws://"+public+"/echo</accept><type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode></properties>"+
			"<accept-options><ws.bind>"+hostPort(ip, port)+"</ws.bind></accept-options></service>"+
			"<service><name>echo</name><accept>"+c.scheme+"://"+hostPort(ip, port)+"/echo</accept><balance>ws://"+public+"/echo</balance><type>echo</type></service>")
		for _, host := range []string{hostPort(ip, port), public} {
			if s := get(t, hostPort(ip, port), "/echo", host, upgradeHeaders...).StatusCode; s != c.plain {
				t.Errorf("%s: a plain client at %s gets %d, want %d", c.scheme, host, s, c.plain)
			}
			if s := get(t, hostPort(ip, port), "/echo", host, with(upgradeHeaders, "Sec-WebSocket-Protocol: "+wsx.Subprotocol)...).StatusCode; s != c.extended {
				t.Errorf("%s: KAAZING Gateway's at %s gets %d, want %d", c.scheme, host, s, c.extended)
			}
		}
	}
}
