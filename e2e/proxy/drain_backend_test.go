//go:build linux

package proxy

import (
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An operator takes a back end out of a cluster, restarts it, and takes it back. All members send new clients to the
// other one meanwhile, also after a reload. The clients that it had are told to come back.
func TestBackEndIsTakenOutForItsRestart(t *testing.T) {
	harness.BothWays(t, testBackEndIsTakenOutForItsRestart)
}

func testBackEndIsTakenOutForItsRestart(t *testing.T) {
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	called := func(name string) func(net.Conn) { // who says it whenever a client has said something
		return func(c net.Conn) {
			for p := make([]byte, 64); ; {
				if _, err := c.Read(p); err != nil {
					c.Close()
					return
				}
				_, _ = c.Write([]byte(name))
			}
		}
	}
	one, two := harness.NewServer(t, r.Network+".240", called("one")), harness.NewServer(t, r.Network+".241", called("two"))
	r.RunCluster(harness.Svc("chat", "proxy", "ws", "/chat", "<connect>tcp://"+one.Addr+"</connect><connect>tcp://"+two.Addr+"</connect>", ""))
	enter := func(m *harness.Member, server string) *harness.WSConn {
		t.Helper()
		c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/chat")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.Says(t, "who is there?")
		c.Hears(t, server)
		return c
	}
	var clients []*harness.WSConn
	for range 10 {
		for _, m := range r.Members {
			clients = append(clients, enter(m, "one"))
		}
	}
	first, second := r.Members[0], r.Members[1]
	r.SeeOneAnother()

	if said := first.Command("drain", "--backend", "tcp://"+one.Addr); !strings.Contains(said, "its current clients stay connected") {
		t.Errorf("drain says %q", said)
	}
	for _, m := range r.Members {
		enter(m, "two")
	}
	for _, c := range clients {
		c.Says(t, "and now?")
		c.Hears(t, "one")
	}
	second.Reload()
	if said := first.Command("services", "chat"); strings.Count(said, "backend tcp://"+one.Addr+" is drained, 10 connections left") != 2 {
		t.Errorf("after a reload, services says\n%s", said)
	}
	enter(second, "two")

	first.Command("drain", "--backend", "tcp://"+one.Addr, "--deadline", "1s", "--wait")
	for _, c := range clients {
		if code, err := c.Ends(); code != 1012 {
			t.Errorf("a client of the back end ends with %d, %v", code, err)
		}
	}
	one.Stop()
	if said := first.Command("undrain", "--backend", "tcp://"+one.Addr); !strings.Contains(said, "is undrained, but down") {
		t.Errorf("while the backend is stopped, undrain says %q", said)
	}
	one.Start()
	if said := first.Command("undrain", "--backend", "tcp://"+one.Addr); !strings.Contains(said, "gets clients again") {
		t.Errorf("undrain says %q", said)
	}
	first.Command("drain", "--backend", "tcp://"+two.Addr) // refused by a member that waits out its backoff
	for _, m := range r.Members {
		enter(m, "one")
	}
}
