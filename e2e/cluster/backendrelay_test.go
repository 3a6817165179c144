//go:build linux

package cluster

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A relayCluster has members that each reach one backend through a port of their own, which a test can close.
type relayCluster struct {
	*harness.Rig
	ports []*harness.Server
	posts atomic.Int64
}

// relayServices are the paths on which the backend echoes WebSocket messages.
var relayServices = []string{"/site/", "/handover/", "/proxy"}

// newRelayCluster starts n members. If firstPort is set, the first member uses that address instead of its port.
func newRelayCluster(t *testing.T, n int, firstPort string, settings ...string) *relayCluster {
	c := &relayCluster{Rig: harness.NewRig(t, n)}
	c.Settings = harness.Elements("kz:profile", "wan", "kz:key-file", harness.ClusterKey(t))
	for _, m := range c.Members {
		c.ports = append(c.ports, harness.NewServer(t, m.IP, c.serve))
	}
	c.RunEach(func(i int) string {
		port := c.ports[i].Addr
		if i == 0 && firstPort != "" {
			port = firstPort
		}
		service := func(path, kind, scheme string, properties ...string) string {
			return harness.Svc(strings.Trim(path, "/"), kind, scheme, path, harness.Elements("connect", scheme+"://backend.test/"),
				harness.Props(append(properties, "kz:connect.relay", "on")...)+harness.Elements("connect-options", harness.Elements("http.transport", "tcp://"+port)))
		}
		return strings.Join(settings, "") + service("/site/", "http.proxy", "http") + service("/handover/", "http.proxy", "http", "kz:handover", "any-end") + service("/proxy", "proxy", "ws")
	})
	c.SeeOneAnother()
	c.Members[0].WantSum(3, 3, "gateway_upstream_relay_available")
	return c
}

// serve echoes messages and request bodies. It drops a request for /drop, ends keep-alive after one for /close,
// and names its own address in responses.
func (c *relayCluster) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	for req, err := http.ReadRequest(in); err == nil; req, err = http.ReadRequest(in) {
		if key := req.Header.Get("Sec-WebSocket-Key"); key != "" {
			fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", harness.AcceptOf(key))
			ws := &harness.WSConn{Conn: conn, In: in}
			for first, payload, err := ws.RawFrame(); err == nil; first, payload, err = ws.RawFrame() {
				if first == 0x89 { // a Ping
					first++
				}
				ws.Reply(first, payload)
			}
			return
		}
		body, _ := io.ReadAll(req.Body)
		if req.Method == http.MethodPost {
			c.posts.Add(1)
		}
		if req.URL.Path == "/drop" {
			return
		}
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n")
		if req.URL.Path == "/close" {
			io.WriteString(conn, "Connection: close\r\n")
		}
		fmt.Fprintf(conn, "Port: %s\r\nContent-Length: %d\r\n\r\n%s", conn.LocalAddr(), len(body), body)
	}
}

// post sends a request to the first member, and returns the index of the member whose port has served it, or -1.
func (c *relayCluster) post(path string, size, wantStatus int) int {
	c.T.Helper()
	body := strings.Repeat("x", size)
	client := http.Client{Timeout: harness.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Post("http://"+c.Members[0].Addr()+"/site/"+path, "text/plain", strings.NewReader(body))
	if err != nil {
		c.T.Error(err)
		return -1
	}
	defer res.Body.Close()
	if got, err := io.ReadAll(res.Body); err != nil || res.StatusCode != wantStatus || wantStatus == http.StatusOK && string(got) != body {
		c.T.Errorf("got %s with %d bytes and %v, want %d", res.Status, len(got), err, wantStatus)
	}
	for i, port := range c.ports {
		if port.Addr == res.Header.Get("Port") {
			return i
		}
	}
	return -1
}

func (c *relayCluster) openSockets() (sockets []*harness.WSConn) {
	for _, path := range relayServices {
		sockets = append(sockets, c.Members[0].Connect(c.T, path))
	}
	c.wantEchoes(sockets...)
	return sockets
}

func (c *relayCluster) wantEchoes(sockets ...*harness.WSConn) {
	c.T.Helper()
	for i, ws := range sockets {
		ws.SetDeadline(harness.Deadline())
		ws.Says(c.T, "ping")
		for {
			op, payload, err := ws.ReadFrame()
			if err != nil || op == 8 {
				c.T.Fatalf("WebSocket %d has ended: %q, %v", i, payload, err)
			}
			if string(payload) == "ping" {
				break
			}
		}
	}
}

func TestCutOffMemberServesThroughAPeer(t *testing.T) {
	t.Parallel()
	c := newRelayCluster(t, 2, "")
	m := c.Members[0]
	handedOver := c.openSockets()[1]
	m.WantReady("?require=backends", http.StatusOK)
	m.WantSum(0, 0, "gateway_upstream_relayed_total")

	c.ports[0].Stop()
	began := time.Now()
	if got := c.post("", 1<<20, http.StatusOK); got != 1 {
		t.Fatalf("served through member %d", got)
	}
	t.Logf("the first request took %v", time.Since(began))
	sockets := c.openSockets()
	c.wantEchoes(handedOver)
	const burst = 200 // more than the cluster port admits from a stranger
	var clients sync.WaitGroup
	for range burst {
		clients.Go(func() { c.post("", 10, http.StatusOK) })
	}
	clients.Wait()
	if c.post("drop", 10, http.StatusBadGateway); c.posts.Load() != burst+2 {
		t.Errorf("the backend got %d of %d requests", c.posts.Load(), burst+2)
	}
	m.WantAlarm(t, "back_end_relayed", c.Members[1].ID())
	m.WantReady("?require=backends", http.StatusServiceUnavailable)
	m.WantReady("", http.StatusOK)

	c.ports[0].Start()
	m.WantSum(0, 0, "gateway_upstream_relaying")
	m.WantReady("?require=backends", http.StatusOK)
	if got := c.post("", 10, http.StatusOK); got != 0 {
		t.Errorf("served through member %d after the recovery", got)
	}
	c.Members[1].WantSum(4, 4, "gateway_upstream_peer_connections") // the idle ones are closed
	c.wantEchoes(sockets...)
}

func TestNoMemberReachesTheBackend(t *testing.T) {
	t.Parallel()
	c := newRelayCluster(t, 3, "")
	for _, port := range c.ports {
		port.Stop()
	}
	harness.Eventually(t, harness.Patience, func() bool {
		c.post("", 10, http.StatusBadGateway)
		for series, value := range c.Members[0].Samples() {
			if strings.HasPrefix(series, "gateway_upstream_relay_available{") && strings.Contains(series, `"site"`) {
				return value == 0
			}
		}
		return false
	}, "the peers still offer the backend")
	for _, peer := range c.Members[1:] {
		peer.WantSum(0, 0, "gateway_upstream_relayed_total")
	}
	c.ports[2].Start()
	c.Members[0].WantSum(1, 1, "gateway_upstream_relay_available", `"site"`)
	c.post("", 10, http.StatusOK)
}

func TestRelayedConnectionsSurviveReloads(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		c := newRelayCluster(t, 2, "")
		c.ports[0].Stop()
		sockets := c.openSockets()
		for _, m := range c.Members {
			m.Reload()
			c.wantEchoes(sockets...)
			c.post("", 10, http.StatusOK)
		}
		c.Members[0].WantSum(0, 0, "gateway_upstream_address_connections") // the peer's cluster port is no backend
		for _, ws := range sockets {
			ws.Close()
		}
		for _, m := range c.Members {
			m.WantSum(0, 0, "gateway_upstream_connections", `"proxy"`)
		}
	})
}

func TestRelayOutlivesItsPeer(t *testing.T) {
	t.Parallel()
	c := newRelayCluster(t, 4, "")
	c.ports[0].Stop()
	sockets := c.openSockets()
	first := c.post("", 10, http.StatusOK)
	c.Members[first].Signal(syscall.SIGTERM)
	c.Members[first].WaitFor("drained", 0, harness.Patience)
	second := first
	harness.Eventually(t, harness.Patience, func() bool { second = c.post("", 10, http.StatusOK); return second != first }, "a draining peer gets requests")
	c.wantEchoes(sockets...)
	for _, ws := range sockets {
		ws.Close()
	}
	c.Members[first].Exit(harness.Patience)

	handedOver := c.openSockets()[1]
	c.Members[second].Kill()
	c.Members[0].WantSum(1, 1, "gateway_upstream_moves_total", `"moved"`)
	c.wantEchoes(handedOver)
	c.post("", 10, http.StatusOK)
}

func TestDrainOfAPeerCoversWhatItCarries(t *testing.T) {
	t.Parallel()
	c := newRelayCluster(t, 2, "", harness.Elements("kz:gateway", harness.Elements("kz:drain.mode", "finish")))
	c.ports[0].Stop()
	plain := c.openSockets()
	var movers []*harness.WSConn
	for _, path := range relayServices {
		movers = append(movers, c.Members[0].Connect(t, path+"?.kmove=k3v9"))
	}
	c.wantEchoes(movers...)
	c.ports[0].Start()
	var report string
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		report, err = c.Members[1].Try("drain", "--force", "--wait", "--deadline", "30s")
	}()
	for _, ws := range movers {
		ws.Hears(t, "\uf0ffMk3v9")
		ws.Close()
	}
	c.Members[1].WantSum(3, 3, "gateway_upstream_peer_connections")
	c.wantEchoes(plain...)
	select {
	case <-done:
		t.Fatalf("the wait has ended while the peer carries clients: %s", report)
	case <-time.After(time.Second):
	}
	for _, ws := range plain {
		ws.Close()
	}
	if <-done; err != nil || !strings.Contains(report, "no sessions left") {
		t.Errorf("%v: %s", err, report)
	}
}
