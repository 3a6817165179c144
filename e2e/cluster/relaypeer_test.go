//go:build linux

package cluster

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const closeServiceRestart = 1012

func TestDrainOfTheOnlyPeerNeedsForce(t *testing.T) {
	t.Parallel()
	c := newRelayCluster(t, 3, "")
	m, first, last := c.Members[0], c.Members[1], c.Members[2]
	c.ports[0].Stop()
	c.post("", 10, http.StatusOK)
	first.Command("drain")
	last.WantSum(0, 0, "gateway_upstream_relay_available", `"site"`)
	if out, err := last.Try("drain"); err == nil || !strings.Contains(out, "service site") || !strings.Contains(out, m.ID()) || !strings.Contains(out, "--force") {
		t.Errorf("got %v: %s", err, out)
	}
	c.post("", 10, http.StatusOK)
	last.Command("drain", "--force")
	last.Command("undrain")

	c.ports[0].Start()
	last.WantSum(1, 1, "gateway_upstream_relay_available", `"site"`)
	last.Command("drain")
}

func TestRelayedPostsOutlastUpgrades(t *testing.T) {
	harness.ByExec(t, func(t *testing.T) {
		c := newRelayCluster(t, 2, "")
		c.ports[0].Stop()
		for range 300 { // the new process takes a while to restore these
			c.Members[0].Connect(t, "/site/")
		}
		for _, m := range c.Members {
			var upgraded atomic.Bool
			var clients sync.WaitGroup
			for range 4 {
				clients.Go(func() {
					for end := harness.Deadline(); !upgraded.Load() && !t.Failed() && time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
						c.post("close", 10, http.StatusOK)
					}
				})
			}
			m.Reload()
			upgraded.Store(true)
			clients.Wait()
		}
	})
}

func TestBackendDrainHoldsOnAMemberWithoutDNS(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:profile", "wan", "kz:key-file", harness.ClusterKey(t))
	zone, port := r.UseDNS(""), harness.Itoa(harness.FreePort())
	leaving, staying := r.Network+".100", r.Network+".101"
	for _, ip := range []string{leaving, staying} {
		s := &harness.Server{T: t, Addr: ip + ":" + port, Handle: func(conn net.Conn) {
			defer conn.Close()
			io.WriteString(conn, ip)
			io.Copy(io.Discard, conn)
		}}
		s.Start()
		t.Cleanup(s.Stop)
	}
	names := []string{"unknown.test", "app.test"}
	zone.Set(names[1], leaving, staying)
	r.RunEach(func(i int) string {
		return harness.Svc("app", "proxy", "ws", "/app", harness.Elements("connect", "tcp://app.test:"+port),
			harness.Props("kz:connect.relay", "on", "kz:connect.policy", "round-robin")+
				harness.Elements("connect-options", harness.Elements("tcp.transport", "tcp://"+names[i]+":"+port)))
	})
	r.SeeOneAnother()
	m := r.Members[0]
	m.WantSum(1, 1, "gateway_upstream_relay_available")
	connect := func() map[string][]*harness.WSConn {
		byReplica := make(map[string][]*harness.WSConn)
		for range 4 {
			ws := m.Connect(t, "/app")
			ws.SetDeadline(harness.Deadline())
			_, replica, _ := ws.ReadFrame()
			byReplica[string(replica)] = append(byReplica[string(replica)], ws)
		}
		return byReplica
	}
	before := connect()
	if len(before[leaving]) == 0 {
		t.Fatalf("no client is at the first replica: %v", before)
	}

	closed := make(chan int, len(before[leaving]))
	for _, ws := range before[leaving] {
		go func() {
			closed <- harness.CloseCode(ws)
			ws.Close()
		}()
	}
	m.Command("drain", "--backend", "tcp://"+leaving+":"+port, "--member", "all", "--deadline", "2s", "--wait")
	left := float64(len(before[staying]))
	m.WantSum(left, left, "gateway_upstream_relayed_clients")
	for range before[leaving] {
		if code := <-closed; code != closeServiceRestart {
			t.Errorf("got close code %d", code)
		}
	}
	if out, err := m.Try("drain", "--backend", "tcp://"+staying+":"+port); err == nil {
		t.Errorf("the last replica is drained: %s", out)
	}
	if got := connect(); len(got[staying]) != 4 {
		t.Errorf("after the drain: got %v", got)
	}
	zone.Set(names[0], leaving, staying)
	m.WantSum(0, 0, "gateway_upstream_relaying")
	if got := connect(); len(got[staying]) != 4 {
		t.Errorf("after the name has returned: got %v", got)
	}
}
