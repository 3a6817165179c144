//go:build linux

package reload

import (
	"net"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// The session of one service holds the pool's only slot, for which a client of another service waits.
func TestUpgradeKeepsAPool(t *testing.T) {
	t.Parallel()
	const handshake = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
	for _, paths := range [][2]string{{"socket", "page"}, {"page", "socket"}} {
		t.Run(paths[0], func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			s := &scriptedSite{t: t, backEnd: listenTCP(t, r.Network+".240")}
			uri := func(l net.Listener) string { return "http://" + l.Addr().String() + "/" }
			drained := uri(listenTCP(t, r.Network+".241"))
			pool := func(name, more string) string {
				return harness.Elements("kz:pool", harness.Elements("name", name)+more)
			}
			s.Member = r.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:loops", "1", "kz:send.timeout", "50 s"))+
				pool("app", harness.Elements("connect", uri(s.backEnd), "connect", drained)+harness.Props("kz:connect.maximum", "1"))+
				pool("gone", harness.Elements("connect", "tcp://"+r.Network+".242:9"))+
				harness.Svc("page", "http.proxy", "http", "/app/page", harness.Elements("connect", "pool://app/page"), "")+
				harness.Svc("socket", "proxy", "ws", "/app/socket", harness.Elements("connect", "pool://app/socket"), "")+
				harness.Svc("idle", "proxy", "ws", "/idle", harness.Elements("connect", "pool://gone"), harness.Props("maximum.recovery.interval", "60")))
			s.Says("drain", "--backend", drained)
			s.dropProbe()
			upgrade := func(path string) *wire {
				_ = s.backEnd.SetDeadline(harness.Deadline())
				c, err := s.backEnd.Accept()
				var got string
				if err == nil {
					_, err = ws.Upgrader{OnRequest: func(target []byte) error { got = string(target); return nil }}.Upgrade(c)
				}
				if err != nil || got != "/"+path {
					t.Fatalf("handshake for %q, want /%s: %v", got, path, err)
				}
				return newWire(t, c)
			}
			first, queued := s.dial(0), s.dial(0)
			first.ask("GET "+paths[0]+" HTTP/1.1", handshake)
			server := upgrade(paths[0])
			first.expectHead("HTTP/1.1 101")
			queued.ask("GET "+paths[1]+" HTTP/1.1", handshake)
			s.WantSum(1, 1, "gateway_upstream_waiting")
			s.WantSum(2, 2, "gateway_service_up")

			editFile(s.Member, s.Name+".xml", "50 s", "51 s")
			if report := s.ReloadReport(); report.Method != api.Exec {
				t.Fatalf("reloaded by %q", report.Method)
			}
			for _, metric := range []string{"gateway_upstream_waiting", "gateway_upstream_connections", "gateway_upstream_connects_total"} {
				s.WantSum(1, 1, metric)
			}
			s.WantSum(2, 2, "gateway_service_up")
			if rows := s.Says("services", "--backends", "page"); strings.Count(rows, "pool://app") != 2 || !strings.Contains(rows, "drained") {
				t.Errorf("want one row for each address of the pool:\n%s", rows)
			}
			pass(server, first, "\x81\x02hi")
			_ = first.Close()
			_ = server.Close()
			server = upgrade(paths[1])
			queued.expectHead("HTTP/1.1 101")
			pass(server, queued, "\x81\x02hi")
		})
	}
}
