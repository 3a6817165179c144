//go:build linux

package compatibility

import (
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestRollbackWhileRelaying(t *testing.T) {
	t.Parallel()
	old, now, r := harness.Latest.Program(t), harness.Kzfast(t), harness.NewRig(t, 2)
	cutOff, peer := r.Members[0], r.Members[1]
	r.Settings = harness.Elements("kz:profile", "wan", "kz:key-file", harness.ClusterKey(t))
	var ports []*harness.Server
	for _, m := range r.Members {
		m.Install(now)
		ports = append(ports, harness.NewServer(t, m.IP, harness.TCPEcho))
	}
	relay := harness.Props("kz:connect.relay", "on")
	r.RunEach(func(i int) string {
		return harness.Svc("app", "proxy", "ws", "/app", harness.Elements("connect", "tcp://backend.test:1"),
			relay+harness.Elements("connect-options", harness.Elements("tcp.transport", "tcp://"+ports[i].Addr)))
	})
	cutOff.WantSum(1, 1, "gateway_upstream_relay_available")
	ports[0].Stop()
	relayed, direct := cutOff.Connect(t, "/app"), peer.Connect(t, "/app")
	relayed.Says(t, "before")
	relayed.Hears(t, "before")

	for _, m := range r.Members {
		m.Upgrade(now, old)
		for _, ws := range []*harness.WSConn{relayed, direct} {
			ws.Says(t, "after")
			ws.Hears(t, "after")
		}
	}
}

func TestBackendRelayWithThePreviousRelease(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	old, peer := r.Members[0], r.Members[1]
	old.Program = harness.Latest.Program(t)
	r.Settings = harness.Elements("kz:profile", "wan", "kz:key-file", harness.ClusterKey(t))
	var ports []*harness.Server
	for _, m := range r.Members {
		ports = append(ports, harness.NewServer(t, m.IP, harness.TCPEcho))
	}
	r.RunEach(func(i int) string {
		return harness.Svc("app", "proxy", "ws", "/app", harness.Elements("connect", "tcp://backend.test:1"),
			harness.Props("kz:connect.relay", "on")+harness.Elements("connect-options", harness.Elements("tcp.transport", "tcp://"+ports[i].Addr)))
	})
	r.SeeOneAnother()
	relayFrom := func(i int) *harness.WSConn {
		m := r.Members[i]
		m.WantSum(1, 1, "gateway_upstream_relay_available")
		ports[i].Stop()
		ws := m.Connect(t, "/app")
		ws.Says(t, "hello")
		ws.Hears(t, "hello")
		r.Members[1-i].WantSum(0, 0, "gateway_upstream_relay_available") // a key without addresses is no offer
		return ws
	}
	relayFrom(1).Close()
	ports[1].Start()

	ws := relayFrom(0)
	if out, err := peer.Try("drain"); err == nil || !strings.Contains(out, "only this member reaches") {
		t.Errorf("got %v: %s", err, out)
	}
	peer.Signal(syscall.SIGTERM)
	peer.WaitFor("drained", 0, harness.Patience)
	old.WantSum(0, 0, "gateway_upstream_relay_available")
	ws.Says(t, "still here")
	ws.Hears(t, "still here")
	ws.Close()
	peer.Exit(harness.Patience)
}
