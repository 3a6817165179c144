//go:build linux

package reload

import (
	"io"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The new backend has a free slot, which must not go to whichever client the new process restores first.
func TestQueueKeepsItsOrderIfAnUpgradeChangesTheBackend(t *testing.T) {
	t.Parallel()
	const handshake = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
	for name, c := range map[string]struct{ handover, lines string }{
		"requests":                   {"never", ""},
		"WebSockets":                 {"never", handshake},
		"WebSockets with a handover": {"restart", handshake},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScriptedSite(t, harness.Props("kz:connect.maximum", "1", "kz:handover", c.handover), "")
			first := s.dial(0)
			first.ask("GET first HTTP/1.1", handshake)
			_ = s.backEnd.SetDeadline(harness.Deadline())
			server, err := s.backEnd.Accept()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := ws.Upgrade(newWire(t, server)); err != nil {
				t.Fatal(err)
			}
			first.expectHead("HTTP/1.1 101")
			queued := make([]*wire, 6)
			for _, i := range []int{3, 5, 0, 1, 4, 2} { // the descriptors have another order than the queue
				queued[i] = s.dial(0)
			}
			for i, client := range queued {
				client.ask("GET "+harness.Itoa(i)+" HTTP/1.1", c.lines)
				s.WantSum(float64(i+1), float64(i+1), "gateway_upstream_waiting")
			}
			before := s.backEnd.Addr().String()
			s.backEnd = listenTCP(t, s.F.Network+".241")
			editFile(s.Member, s.Name+".xml", before, s.backEnd.Addr().String())
			upgrade(s.Member)

			for i, client := range queued {
				s.accept("GET " + harness.Itoa(i) + " HTTP/1.1").send("HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
				client.expectHead("HTTP/1.1 404")
			}
		})
	}
}

func TestQueuedStreamsKeepTheirOrderInAnUpgrade(t *testing.T) {
	t.Parallel()
	const clients = 8
	r := harness.NewRig(t, 1)
	s := &scriptedSite{t: t, backEnd: listenTCP(t, r.Network+".240")}
	s.Member = r.Run(0, harness.Svc("app", "proxy", "tcp", "", harness.Elements("connect", "tcp://"+s.backEnd.Addr().String()),
		harness.Props("kz:connect.maximum", "1", "kz:handover.wait", "600")))
	client := s.dial(0)
	client.send("GET /first HTTP/1.1\r\n\r\n")
	server := s.accept("GET first HTTP/1.1")
	queued := make([]*wire, clients)
	for i := range queued {
		queued[i] = s.dial(0)
		queued[i].send("GET /" + harness.Itoa(i) + " HTTP/1.1\r\n\r\n")
		s.WantSum(float64(i+1), float64(i+1), "gateway_upstream_waiting")
	}
	upgrade(s.Member)

	for i, next := range queued {
		_ = client.Close()
		_, _ = io.Copy(io.Discard, server)
		_ = server.Close()
		client, server = next, s.accept("GET "+harness.Itoa(i)+" HTTP/1.1")
	}
}
