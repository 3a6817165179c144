//go:build linux

package cluster

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const closeServiceRestart = 1012

func gatewaySettings(pairs ...string) string {
	return harness.Elements("kz:gateway", harness.Elements(pairs...))
}

// wantSentBack wants a Close frame on the sockets of openSockets, except for the one that is handed over, which it returns.
func (c *relayCluster) wantSentBack(sockets []*harness.WSConn) (handedOver *harness.WSConn) {
	c.T.Helper()
	for _, i := range []int{0, 2} {
		if code := harness.CloseCode(sockets[i]); code != closeServiceRestart {
			c.T.Errorf("%s: got close code %d", relayServices[i], code)
		}
		sockets[i].Close()
	}
	return sockets[1]
}

func TestClientsThatStayRelayedAreShownAndSentBack(t *testing.T) {
	t.Parallel()
	c := newRelayCluster(t, 2, "", gatewaySettings("kz:drain.timeout", "600"))
	m, peer := c.Members[0], c.Members[1]
	c.ports[0].Stop()
	sockets := c.openSockets()
	c.ports[0].Start()
	m.WantSum(0, 0, "gateway_upstream_relaying")
	m.WantSum(3, 3, "gateway_upstream_relayed_clients")
	m.WantAlarm(t, "clients_relayed", "service proxy", peer.ID())
	if out, _ := m.Try("members"); !strings.Contains(out, "still connected through") {
		t.Errorf("members shows no relayed clients:\n%s", out)
	}

	peer.Signal(syscall.SIGTERM)
	handedOver := c.wantSentBack(sockets)
	c.wantEchoes(handedOver)
	handedOver.Close()
	peer.Exit(harness.Patience)
	m.WantNoAlarm(t, "clients_relayed")
}

func TestClientsOfACutOffMemberAreClosedBeforeThePeerStops(t *testing.T) {
	t.Parallel()
	c := newRelayCluster(t, 2, "", gatewaySettings("kz:drain.timeout", "6"))
	c.ports[0].Stop()
	sockets := c.openSockets()
	began := time.Now()
	c.Members[1].Signal(syscall.SIGTERM)
	c.wantSentBack(sockets)
	if after := time.Since(began); after < 2*time.Second {
		t.Errorf("closed after %v, although they have no other route", after)
	}
}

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

func TestFrozenPeerIsLeftLikeAVanishedOne(t *testing.T) {
	t.Parallel()
	c := newProfiledRelayCluster(t, 3, "lan", "", gatewaySettings("kz:silence.timeout", "3"))
	m := c.Members[0]
	c.ports[0].Stop()
	sockets := c.openSockets()
	peer := c.Members[c.post("close", 10, http.StatusOK)]
	defer peer.Signal(syscall.SIGCONT)

	peer.Signal(syscall.SIGSTOP)
	time.Sleep(time.Second)
	peer.Signal(syscall.SIGCONT)
	c.wantEchoes(sockets...)

	result := make(chan string, 1)
	go func() {
		client := http.Client{Timeout: 50 * time.Second} // below the response timeout
		res, err := client.Get("http://" + m.Addr() + "/site/hold")
		if err != nil {
			result <- err.Error()
			return
		}
		res.Body.Close()
		result <- res.Status
	}()
	harness.Eventually(t, harness.Patience, c.held.Load, "the request has not reached the backend")
	peer.Signal(syscall.SIGSTOP)
	if got := <-result; got != "200 OK" {
		t.Errorf("the request in flight got %s", got)
	}
	m.WantSum(1, 1, "gateway_upstream_moves_total", `"moved"`)
	c.wantEchoes(sockets[1])
	for _, i := range []int{0, 2} {
		sockets[i].SetDeadline(harness.Deadline())
		if _, _, err := sockets[i].ReadFrame(); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s is still open", relayServices[i])
		}
	}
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
