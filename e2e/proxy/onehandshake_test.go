//go:build linux

package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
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
			err = c.Send(harness.OpText, []byte("hello"))
			if err == nil {
				_, _, err = c.RawFrame() // The echo may be compressed.
			}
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

// A tornadoRig is a proxy in front of Tornado.
type tornadoRig struct {
	*harness.Member
	tornado *harness.Process
}

func newTornadoRig(t *testing.T, properties ...string) tornadoRig {
	r := harness.NewRig(t, 1)
	addr, tornado := startTornado(t, r)
	r.Members[0].Install(harness.Kzfast(t))
	return tornadoRig{r.Run(0, harness.Svc("app", "proxy", "ws", "/", "<connect>ws://"+addr+"/</connect>", harness.Props(properties...)+forwarding)), tornado}
}

// play connects 20 clients, whose tickets follow prefix, and counts Tornado's handshakes for them.
func (r tornadoRig) play(t *testing.T, prefix string) turnout {
	got := connectAll(t, 20, r.Addr(), func(ticket int) string { return fmt.Sprint("ws://", r.Addr(), prefix, ticket) })
	got.handshakes = strings.Count(r.tornado.Text(0), "handshake "+prefix)
	return got
}

func TestTornadoGetsOneHandshakeForEachClient(t *testing.T) {
	t.Parallel()
	r := newTornadoRig(t, "kz:handover", "never")
	for _, prefix := range []string{"/open/", "/room?ticket=", "/room/", "/room-"} {
		if got, want := r.play(t, prefix), (turnout{clients: 20, handshakes: 20}); got != want {
			t.Errorf("%s: got %+v, want %+v", prefix, got, want)
		}
		r.Reload()
	}
}

func TestTornadoKeepsItsContextThroughAReloadAndAnUpgrade(t *testing.T) {
	t.Parallel()
	r := newTornadoRig(t, "kz:handover", "never")
	c := harness.WithContext(t, r.Member, "/room")
	c.WantEchoes(t)
	r.Reload()
	c.WantEchoes(t)
	r.Upgrade(harness.Kzfast(t), harness.Kzfast(t))
	c.WantEchoes(t)
}

// Tornado ignores the parameters of an offer that have no value, and so keeps its context.
func TestHandoverDialsTornadoTwiceOnlyOnce(t *testing.T) {
	t.Parallel()
	r := newTornadoRig(t, "kz:handover", "restart")
	if got, want := r.play(t, "/room/"), (turnout{clients: 20, refused: 1, handshakes: 21}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if n := strings.Count(r.Text(0), "dialed again without compression"); n != 1 {
		t.Errorf("the log has %d warnings, want 1:\n%s", n, r.Text(0))
	}
}
