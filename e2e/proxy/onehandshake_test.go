//go:build linux

package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A backend sees one handshake for each client, unless it has failed it. The backends of these tests take each request
// target for a ticket that works once.

// forwarding makes a proxy forward the client's handshake, and the backend's compression.
const forwarding = "<accept-options><kz:ws.compression>back-end</kz:ws.compression></accept-options>" +
	"<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"

const browserOffer = "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits"

// A turnout counts what has become of a number of clients.
type turnout struct{ clients, refused, handshakes int }

// connectAll opens a WebSocket with a browser's offer of compression for each of n tickets, one after the other.
func connectAll(t *testing.T, n int, addr string, uri func(ticket int) string) turnout {
	t.Helper()
	got := turnout{clients: n}
	for ticket := range n {
		c, reply, err := harness.Knock(harness.Plain, addr, uri(ticket), browserOffer)
		if err != nil {
			t.Fatal(err)
		}
		switch reply.Status {
		case http.StatusForbidden:
			got.refused++
		case http.StatusSwitchingProtocols:
			err = c.Echo("hello")
		default:
			err = fmt.Errorf("status %d", reply.Status)
		}
		c.Close()
		if err != nil {
			t.Fatalf("%s: %v", uri(ticket), err)
		}
	}
	return got
}

// A ticketOffice is an echo server that counts the handshakes at each of its paths.
type ticketOffice struct {
	addr string

	mu         sync.Mutex
	spent      map[string]bool
	handshakes map[string]int
}

func newTicketOffice(t *testing.T, ip string) *ticketOffice {
	l, err := net.Listen("tcp4", ip+":0")
	if err != nil {
		t.Fatal(err)
	}
	o := &ticketOffice{addr: l.Addr().String(), spent: map[string]bool{}, handshakes: map[string]int{}}
	server := &http.Server{Handler: o}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return o
}

func (o *ticketOffice) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !o.redeem(r.URL.Path, r.URL.RawQuery) {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	conn, _, _, err := ws.UpgradeHTTP(r, w)
	if err != nil {
		return
	}
	defer conn.Close()
	if message, err := wsutil.ReadClientText(conn); err == nil {
		_ = wsutil.WriteServerText(conn, message)
		_, _ = io.Copy(io.Discard, conn)
	}
}

func (o *ticketOffice) redeem(path, ticket string) bool {
	if ticket == "" { // a health check
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.handshakes[path]++
	isFresh := !o.spent[ticket]
	o.spent[ticket] = true
	return isFresh
}

func (o *ticketOffice) handshakesAt(path string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.handshakes[path]
}

// playSeveralTargets sends clients to a weighted balancer with two members. Each has a service of weight 1 with two
// accepts, and another of weight 6. It also returns the latter's share of the handshakes.
func playSeveralTargets(t *testing.T, program string) (got turnout, heavyShare float64) {
	r := harness.NewRig(t, 2)
	office := newTicketOffice(t, r.Network+".240")
	for _, m := range r.Members {
		m.Program = program
	}
	service := func(name, accepts, weight string) string {
		return fmt.Sprintf("<service><name>%s</name>%s<connect>ws://%s/%[1]s</connect><balance>ws://{balancer}/app</balance><type>proxy</type>%[4]s</service>",
			name, accepts, office.addr, forwarding+harness.Elements("kz:weight", weight))
	}
	r.RunEach(func(i int) string {
		accept := func(host int) string { return fmt.Sprintf("<accept>ws://%s.%d:{port}/app</accept>", r.Network, host+i) }
		return "<service><name>public</name><accept>ws://{balancer}/app</accept><type>balancer</type>" +
			harness.Props("kz:balancer.policy", "weighted") + harness.Options("ws.bind", "{ip}:{port}") + "</service>" +
			service("light", "<accept>ws://{ip}:{port}/app</accept>"+accept(100), "1") + service("heavy", accept(110), "6")
	})
	r.FormedAt("/app")
	got = connectAll(t, 400, r.Members[0].Addr(), func(ticket int) string { return fmt.Sprint("ws://", r.Authority(), "/app?ticket=", ticket) })
	got.handshakes = office.handshakesAt("/light") + office.handshakesAt("/heavy")
	return got, float64(office.handshakesAt("/heavy")) / float64(got.handshakes)
}

func TestBalancerSendsOneHandshakeToSeveralTargets(t *testing.T) {
	t.Parallel()
	got, heavyShare := playSeveralTargets(t, harness.Kzfast(t))
	if want := (turnout{clients: got.clients, handshakes: got.clients}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if heavyShare < 0.65 || heavyShare > 0.85 { // 4.6 standard deviations
		t.Errorf("the heavy service gets %.2f of the clients, want 0.75", heavyShare)
	}
}

// startTornado starts Tornado, and returns its address.
func startTornado(t *testing.T, r *harness.Rig) (addr string, tornado *harness.Process) {
	packages, err := harness.PipInstall("python3", "libraries/python/requirements.txt")
	if err != nil {
		t.Skip(err)
	}
	ip, port := r.Network+".240", harness.Itoa(harness.FreePort())
	env := []string{"PYTHONPATH=" + packages, "PYTHONDONTWRITEBYTECODE=1"}
	tornado = harness.Start(t, r.Dir, "tornado", env, "python3", harness.Absolute(t, "python/tornado_server.py"), ip, port)
	tornado.WaitFor("listening", 0, harness.Patience)
	return ip + ":" + port, tornado
}

func proxyTo(r *harness.Rig, program, backend string) *harness.Member {
	r.Members[0].Program = program
	return r.Run(0, harness.Svc("app", "proxy", "ws", "/", "<connect>ws://"+backend+"/</connect>", forwarding))
}

// playTornado sends clients with tickets in the given place through a proxy to Tornado. It also returns the gateway's log.
func playTornado(t *testing.T, program, ticketPrefix string) (got turnout, log string) {
	r := harness.NewRig(t, 1)
	addr, tornado := startTornado(t, r)
	m := proxyTo(r, program, addr)
	got = connectAll(t, 20, m.Addr(), func(ticket int) string { return fmt.Sprint("ws://", m.Addr(), ticketPrefix, ticket) })
	got.handshakes = strings.Count(tornado.Text(0), "handshake /room")
	return got, m.Text(0)
}

var ticketPrefixes = map[string]string{"query": "/room?ticket=", "path": "/room/"}

// Tornado ignores the parameters of our offer that have no value, and so keeps its compression context.
func TestOnlyTheFirstClientsMeetTornadosCompression(t *testing.T) {
	t.Parallel()
	for place, refused := range map[string]int{"query": 1, "path": 2} { // It takes two paths to tell their folder.
		t.Run(place, func(t *testing.T) {
			got, log := playTornado(t, harness.Kzfast(t), ticketPrefixes[place])
			if want := (turnout{clients: got.clients, refused: refused, handshakes: got.clients + refused}); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
			if n := strings.Count(log, "gets no offer until a reload"); n != 1 {
				t.Errorf("the log has %d warnings, want 1:\n%s", n, log)
			}
		})
	}
}

// One address leads to Tornado and, at /node, to a server that needs compression. Then that server replaces Tornado.
func TestTornadoCostsOtherServersNoCompression(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	r := harness.NewRig(t, 1)
	tornado, _ := startTornado(t, r)
	ip, port := r.Network+".241", harness.Itoa(harness.FreePort())
	node := harness.Start(t, r.Dir, "node", nil, harness.Installed(t, "node", "nodejs"), harness.Absolute(t, "node/deflate.js"), ip, port)
	node.WaitFor("listening", 0, harness.Patience)
	var isReplaced atomic.Bool
	router := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) {
		p.Out.URL.Scheme, p.Out.URL.Host = "http", tornado
		if p.In.URL.Path == "/node" || isReplaced.Load() {
			p.Out.URL.Host = ip + ":" + port
		}
	}})
	defer router.Close()
	m := proxyTo(r, harness.Kzfast(t), router.Listener.Addr().String())
	want := func(target string, status int) {
		t.Helper()
		c, reply, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+target, browserOffer)
		if err != nil {
			t.Fatal(err)
		}
		if c.Close(); reply.Status != status {
			t.Errorf("%s: got %d, want %d", target, reply.Status, status)
		}
	}
	want("/open", http.StatusSwitchingProtocols)
	want("/room?ticket=1", http.StatusForbidden)
	want("/node", http.StatusSwitchingProtocols)
	isReplaced.Store(true)
	m.Reload()
	want("/open", http.StatusSwitchingProtocols)
	want("/room", http.StatusSwitchingProtocols)
}
