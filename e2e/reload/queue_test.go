//go:build linux

package reload

import (
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

func reloadInProcess(m *harness.Member) {
	m.F.T.Helper()
	at := m.Mark()
	m.Signal(syscall.SIGHUP)
	m.WaitFor("reloaded", at, harness.Patience)
}

func TestQueuedRequestsGoToTheBackendOfAReload(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Props("kz:connect.maximum", "1"), "")
	first, firstServer := s.begin(0, "GET first HTTP/1.1", "")
	var queued []*wire
	for i := range 3 {
		c := s.dial(0)
		c.ask("GET "+harness.Itoa(i)+" HTTP/1.1", "")
		queued = append(queued, c)
		s.WantSum(float64(i+1), float64(i+1), "gateway_upstream_waiting")
	}
	before := s.backEnd.Addr().String()
	s.backEnd = listenTCP(t, s.F.Network+".241")
	editFile(s.Member, s.Name+".xml", before+"/", s.backEnd.Addr().String()+"/v2/")
	reloadInProcess(s.Member)

	for i, c := range queued {
		server := s.accept("GET v2/" + harness.Itoa(i) + " HTTP/1.1")
		server.send(strings.Replace(shortAnswer, "\r\n", "\r\nConnection: close\r\n", 1))
		c.expect(shortAnswer)
	}
	pass(firstServer, first, shortAnswer)
	s.AwaitGauges("gateway_http_requests_in_flight", "gateway_upstream_connections")
}

func TestQueuedWebSocketsGoToTheBackendOfAReload(t *testing.T) {
	t.Parallel()
	for _, request := range []string{"own", "client"} { // the client waits after its handshake, or in it
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			s := &scriptedSite{t: t, backEnd: listenTCP(t, r.Network+".240")}
			uri := func(l net.Listener) string { return "ws://" + l.Addr().String() + "/chat" }
			s.Member = r.Run(0, harness.Svc("app", "proxy", "ws", "/app/chat", harness.Elements("connect", uri(s.backEnd)),
				harness.Props("kz:connect.maximum", "1")+harness.Elements("connect-options", harness.Elements("kz:connect.request", request))))
			const handshake = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
			s.begin(0, "GET chat HTTP/1.1", handshake)
			queued := s.dial(0)
			queued.ask("GET chat HTTP/1.1", handshake)
			s.WantSum(1, 1, "gateway_upstream_waiting")

			before := uri(s.backEnd)
			s.backEnd = listenTCP(t, r.Network+".241")
			editFile(s.Member, s.Name+".xml", before, uri(s.backEnd))
			reloadInProcess(s.Member)

			_ = s.backEnd.SetDeadline(harness.Deadline())
			c, err := s.backEnd.Accept()
			if err != nil {
				t.Fatalf("the queued client does not arrive: %v", err)
			}
			server := newWire(t, c)
			_ = server.SetDeadline(harness.Deadline())
			var host string
			upgrader := ws.Upgrader{OnHost: func(h []byte) error { host = string(h); return nil }}
			if _, err := upgrader.Upgrade(server); err != nil || host != s.backEnd.Addr().String() {
				t.Fatalf("handshake for host %q: %v", host, err)
			}
			queued.expectHead("HTTP/1.1 101")
			pass(server, queued, "\x81\x02hi")
		})
	}
}

func TestQueuedRequestNamesItsUserAfterAnUpgradeAndAReload(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Props("kz:connect.maximum", "1", "kz:user.header", "Remote-User", "kz:roles.header", "Remote-Groups")+harness.Protected, "")
	first, server := s.begin(0, "GET first HTTP/1.1", joe)
	s.dial(0).ask("GET queued HTTP/1.1", joe)
	s.WantSum(1, 1, "gateway_upstream_waiting")
	upgrade(s.Member)
	reloadInProcess(s.Member)
	pass(server, first, shortAnswer)

	_ = s.backEnd.SetDeadline(harness.Deadline())
	c, err := s.backEnd.Accept()
	if err != nil {
		t.Fatalf("the queued request does not arrive: %v", err)
	}
	request, err := http.ReadRequest(newWire(t, c).in)
	if err != nil || request.Header.Get("Remote-User") != "joe" || request.Header.Get("Remote-Groups") != "AUTHORIZED" {
		t.Errorf("the backend got %+v, %v; want the user and the role of joe", request, err)
	}
}

// A forwarded handshake is in no snapshot: the new process of an upgrade admits it anew.
func TestReloadReportsQueuedHandshakesThatLoseAccess(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		r := harness.NewRig(t, 1)
		r.WriteUsers()
		backend := harness.WSBackend(t, r.Network+".240", func(_ *http.Request, c *harness.WSConn) { _, _ = io.Copy(io.Discard, c) })
		m := r.Run(0, harness.Realm("Basic")+harness.Svc("app", "proxy", "ws", "/", harness.Elements("connect", "ws://"+backend.Addr+"/"),
			harness.Props("kz:connect.maximum", "1")+harness.Options("kz:client.deny", "192.0.2.1")+
				harness.Elements("connect-options", harness.Elements("kz:connect.request", "client"),
					"realm-name", "demo", "authorization-constraint", "<require-valid-user/>",
					"cross-site-constraint", harness.Elements("allow-origin", "http://old.example.com"))))
		knock := func(dial harness.Dialer, lines ...string) *wire {
			c, err := dial(m.Addr())
			if err != nil {
				t.Fatal(err)
			}
			w := newWire(t, c)
			w.send(harness.UpgradeRequest(m.Addr(), "/", lines...))
			return w
		}
		joe, ann := strings.TrimSpace(joe), "Authorization: Basic "+harness.Base64Of([]byte("ann:secret"))
		first := knock(harness.Plain, joe)
		first.expectHead("HTTP/1.1 101")
		bystander := knock(harness.Plain, joe)
		withdrawn := map[string]*wire{
			"address not allowed any more": knock(harness.From(r.Network, 0), joe),
			"user not admitted any more":   knock(harness.Plain, ann),
			"origin not allowed any more":  knock(harness.Plain, joe, "Origin: http://old.example.com"),
		}
		m.WantSum(4, 4, "gateway_upstream_waiting")

		editFile(m, m.Name+".xml", "192.0.2.1", r.Network+".200")
		editFile(m, m.Name+".xml", "old.example.com", "new.example.com")
		editFile(m, "jaas-config.xml", "<name>ann</name>", "<name>bob</name>")
		if harness.Execs(t) {
			if f := foreseeUpgrade(m); len(f.closed) != len(withdrawn) {
				t.Errorf("the dry run says %+v, want %d reasons", f, len(withdrawn))
			}
		}
		from := m.Mark()
		m.Reload()
		for reason, c := range withdrawn {
			c.expect("HTTP/1.1 40")
			if !strings.Contains(m.Text(from), "1 "+reason) {
				t.Errorf("the reload does not report %q:\n%s", reason, m.Text(from))
			}
		}
		first.Close()
		bystander.expectHead("HTTP/1.1 101")
	})
}

func TestQueuedHandshakesKeepTheirPlaceInAnUpgrade(t *testing.T) {
	t.Parallel()
	const clients = 6
	r := harness.NewRig(t, 1)
	s := &scriptedSite{t: t, backEnd: listenTCP(t, r.Network+".240")}
	s.Member = r.Run(0, harness.Svc("app", "proxy", "ws", "/app/", harness.Elements("connect", "ws://"+s.backEnd.Addr().String()+"/"),
		harness.Props("kz:connect.maximum", "1", "kz:handover.wait", "600")+harness.Elements(
			"accept-options", harness.Elements("kz:client.handshake.rate", harness.Itoa(clients)+"/min"),
			"connect-options", harness.Elements("kz:connect.request", "client"))))
	const handshake = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
	first := s.dial(0)
	first.ask("GET first HTTP/1.1", handshake)
	_ = s.backEnd.SetDeadline(harness.Deadline())
	c, err := s.backEnd.Accept()
	if err != nil {
		t.Fatal(err)
	}
	server := newWire(t, c)
	_ = server.SetDeadline(harness.Deadline())
	if _, err := ws.Upgrade(server); err != nil {
		t.Fatal(err)
	}
	first.expectHead("HTTP/1.1 101")
	queued := make([]*wire, clients-1)
	for i := range queued { // the descriptors have the opposite order of the queue
		queued[len(queued)-1-i] = s.dial(0)
	}
	for i, c := range queued {
		c.ask("GET "+harness.Itoa(i)+" HTTP/1.1", handshake)
		s.WantSum(float64(i+1), float64(i+1), "gateway_upstream_waiting")
	}

	upgrade(s.Member)
	s.WantSum(clients-1, clients-1, "gateway_upstream_waiting")
	_ = server.Close()
	for i, c := range queued {
		s.accept("GET " + harness.Itoa(i) + " HTTP/1.1").send("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")
		c.expectHead("HTTP/1.1 404")
	}
}
