//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// What a conn transfers counts for the address that it came to, also on another loop.
func TestPortStats(t *testing.T) {
	e := start(t, Options{Loops: 2})
	var steps funcs
	steps.data = func(c *Conn, p []byte) {
		c.Write(p)
		if p[0] == 'm' {
			c.Move(e.Loop(1-c.Loop().Index()), nil)
		}
	}
	ln, err := e.Listen(anyPort, ListenOptions{Open: steps.on, Kind: "tcp"})
	if err != nil {
		t.Fatal(err)
	}
	other := listen(t, e, echoSend.on)
	roundTrip(t, dial(t, other.Addr()), []byte("elsewhere"))

	client := dial(t, ln.Addr())
	wants := func(when string, conns, in, out int64) {
		t.Helper()
		testkit.Eventually(t, when, func() bool {
			for _, p := range e.Stats().Ports {
				if p.Addr == ln.Addr() {
					return p.Kind == "tcp" && p.Accepted == 1 && p.Conns == conns && p.BytesIn == in && p.BytesOut == out
				}
			}
			return false
		})
	}
	roundTrip(t, client, []byte("move"))
	wants("after a move", 1, 4, 4)
	roundTrip(t, client, []byte("again"))
	wants("on the other loop", 1, 9, 9)
	client.Close()
	wants("closed", 0, 9, 9)
}

// Addresses have a bounded number of counters; those beyond share the last.
func TestPortNumbers(t *testing.T) {
	var p ports
	for i := range 2 * maxPorts {
		addr := netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i+1))
		n := p.number(addr, "tcp")
		if want := min(i+1, maxPorts-1); int(n) != want || p.number(addr, "tcp") != n {
			t.Fatalf("address %d has number %d, want %d", i, n, want)
		}
	}
	c := Conn{flags: (maxPorts-1)<<portShift | flagSilent | flagTracked}
	if c.port() != maxPorts-1 {
		t.Errorf("a conn's port is %d beside other flags", c.port())
	}
}
