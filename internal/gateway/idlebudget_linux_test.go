package gateway

import (
	"os"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Services take turns at one backend. Neither their idle connections nor those in TIME_WAIT may use up the ports.
func TestIdleConnectionsLeavePortsForRequests(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const at, ports, services = "127.0.0.1:2000", 500, 100
	testkit.WithPorts(t, 40000, 40000+ports-1, func() {
		if err := os.WriteFile("/proc/sys/net/ipv4/tcp_tw_reuse", []byte("0"), 0); err != nil { // as toward another host
			t.Skipf("cannot configure a network namespace: %v", err)
		}
		d := new(dialCounter)
		startProxies(t, at, "<kz:loops>4</kz:loops>", services, d.listen(t, "127.0.0.1:2001"), "")
		clients := openClients(t, at, 32)
		for service := range services {
			d.waves(t, clients, service, 2)
		}
	})
}
