//go:build linux

package reload

import (
	"net"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// The queued client is the younger one, so the new process restores it before the one that holds the slot.
func TestUpgradeThatRenamesAServiceKeepsItsLimitAndItsDrains(t *testing.T) {
	t.Parallel()
	const handshake = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
	for kind, scheme := range map[string]string{"proxy": "ws", "http.proxy": "http"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			s := &scriptedSite{t: t, backEnd: listenTCP(t, r.Network+".240")}
			uri := func(l net.Listener) string { return scheme + "://" + l.Addr().String() + "/" }
			drained := uri(listenTCP(t, r.Network+".241"))
			s.Member = r.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:loops", "1", "kz:send.timeout", "50 s"))+
				harness.Svc("before", kind, scheme, "/app/", harness.Elements("connect", uri(s.backEnd), "connect", drained), harness.Props("kz:connect.maximum", "1")))
			s.Says("drain", "--backend", drained)
			s.dropProbe()
			upgrade := func() *wire {
				_ = s.backEnd.SetDeadline(harness.Deadline())
				c, err := s.backEnd.Accept()
				if err == nil {
					_, err = ws.Upgrade(c)
				}
				if err != nil {
					t.Fatal(err)
				}
				return newWire(t, c)
			}
			first, queued := s.dial(0), s.dial(0)
			first.ask("GET  HTTP/1.1", handshake)
			server := upgrade()
			first.expectHead("HTTP/1.1 101")
			queued.ask("GET  HTTP/1.1", handshake)
			s.WantSum(1, 1, "gateway_upstream_waiting")

			editFile(s.Member, s.Name+".xml", "<name>before<", "<name>after<")
			editFile(s.Member, s.Name+".xml", "50 s", "51 s")
			if report := s.ReloadReport(); report.Method != api.Exec {
				t.Fatalf("reloaded by %q", report.Method)
			}
			s.WantSum(1, 1, "gateway_upstream_waiting")
			s.WantSum(1, 1, "gateway_upstream_connections")
			first.Close()
			server.Close()
			server = upgrade()
			queued.expectHead("HTTP/1.1 101")
			pass(server, queued, "\x81\x02hi")
		})
	}
}

// dropProbe takes from the backend's listen queue the connection with which a drain has checked that backend.
func (s *scriptedSite) dropProbe() {
	s.t.Helper()
	_ = s.backEnd.SetDeadline(harness.Deadline())
	c, err := s.backEnd.Accept()
	if err != nil {
		s.t.Fatal(err)
	}
	_ = c.Close()
}
