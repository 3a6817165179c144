//go:build linux

package cluster

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A client whose traffic is tunnelled by one member to another learns of the
// other's silent death, although its own connection is well.
func TestTunnelsToASilentMemberEnd(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 2)
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Lab: l, Balancer: []harness.Setting{{Name: "kz:balancer.mode", Text: "relay"}, {Name: "kz:balancer.policy", Text: "round-robin"}}})
	f.Start()
	const clients = 8
	var conns []*harness.WSConn
	for i := range clients {
		c, err := harness.Open(l.Inside(0), f.Members[0].Addr(), f.URI())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.Echo("before"); err != nil {
			t.Fatalf("client %d: %v", i, err)
		}
		conns = append(conns, c)
	}
	l.Pull(1)
	cut := time.Now()
	ended := make(chan time.Duration, clients)
	for _, c := range conns {
		go func() {
			_, _ = c.Next()
			ended <- time.Since(cut)
		}()
	}
	var took harness.Spread
	for range clients / 2 {
		select {
		case d := <-ended:
			took = append(took, d)
		case <-time.After(harness.Patience):
			t.Fatalf("%d of %d clients of the silent member know of it after %v", len(took), clients/2, harness.Patience)
		}
	}
	for _, c := range conns {
		_ = c.SetReadDeadline(time.Now())
	}
	t.Logf("tunnelled clients of a member that was cut off: connection ended after %v", took)
}
