package gateway

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A heldGateway has an endless TCP transfer, which holds up its shutdown until the test ends.
type heldGateway struct {
	*Gateway
	t    *testing.T
	log  *testkit.Log
	feed string // the address of the transfer's service
}

func startHeldGateway(t *testing.T, services string) *heldGateway {
	backend := testkit.Must(net.Listen("tcp", localAddr(t)))
	handle(t, backend, func(c net.Conn) { io.Copy(io.Discard, c) })
	h := &heldGateway{t: t, feed: localAddr(t)}
	connect := "<connect>tcp://" + backend.Addr().String() + "</connect>"
	h.Gateway, h.log = started(t, services+serviceXML("feed", "proxy", "tcp://"+h.feed, connect))
	c, _ := dialRaw(t, h.feed)
	c.SetDeadline(time.Time{})
	go func() {
		for chunk := make([]byte, 128<<10); ; time.Sleep(100 * time.Millisecond) {
			if _, err := c.Write(chunk); err != nil {
				return
			}
		}
	}()
	eventually(t, "the transfer begins", func() bool {
		groups, _ := session.CountGroups(t.Context(), h.workers())
		return groups[session.Group{Service: "feed", Kind: "TCP transfer"}] == 1
	})
	return h
}

// beginShutdown returns when the gateway refuses new sessions.
func (h *heldGateway) beginShutdown() {
	h.signal()
	eventually(h.t, "the gateway refuses sessions", func() bool { return strings.Contains(h.log.String(), "Stopping services") })
}

func (h *heldGateway) signal() {
	ctx, cut := context.WithCancel(context.Background())
	var stopping sync.WaitGroup
	stopping.Go(func() {
		h.Drain(ctx)
		stopGateway(h.t, h.Gateway)
	})
	h.t.Cleanup(func() {
		if strings.Contains(h.log.String(), "msg=drained") {
			h.t.Errorf("the transfer has not held the shutdown:\n%s", h.log)
		}
		cut()
		stopping.Wait()
	})
}

func acceptsConnections(addr string) bool {
	c, err := net.Dial("tcp", addr)
	if err == nil {
		c.Close()
	}
	return err == nil
}

func (h *heldGateway) awaitClosed(addr string) {
	h.t.Helper()
	eventually(h.t, addr+" closes", func() bool { return !strings.Contains(strings.Join(h.Addrs(), " ")+" ", addr+" ") })
}

func TestShutdownClosesPortsThatCouldOnlyRejectClients(t *testing.T) {
	t.Parallel()
	site, id := namedSite(t, "site", nil), testkit.NewIdentity("127.0.0.1")
	ports := map[string]struct {
		services string // ADDR stands for the port's address
		isOpen   bool
	}{
		"TCP":               {echoAt("tcp", "tcp://ADDR", ""), false},
		"TLS":               {echoAt("ssl", "ssl://ADDR", ""), false},
		"WebSockets":        {echoAt("ws", "ws://ADDR/", ""), false},
		"secure WebSockets": {echoAt("wss", "wss://ADDR/", ""), false},
		"a shared port":     {echoAt("shared", "ws://ADDR/", "<kz:tcp.reuse.port>true</kz:tcp.reuse.port>"), false},
		"pages":             {serviceXML("pages", "http.proxy", "http://ADDR/", site), true},
		"pages and WebSockets": {
			serviceXML("app", "http.proxy", "http://ADDR/", site) + echoAt("chat", "ws://ADDR/chat", ""), true,
		},
		"a balancer": {serviceXML("balancer", "balancer", "ws://ADDR/echo", "") +
			serviceXML("balancee", "echo", "ws://ADDR/own", "<balance>ws://ADDR/echo</balance>"), true},
	}
	config := "<security>" + store(t, "keystore", id) + "</security><kz:gateway><kz:drain.linger>1ms</kz:drain.linger></kz:gateway>" +
		clusterOf("127.0.0.1", freeport.New(t), "")
	addrs := make(map[string]string)
	for name, port := range ports {
		addrs[name] = localAddr(t)
		config += strings.ReplaceAll(port.services, "ADDR", addrs[name])
	}
	h := startHeldGateway(t, config)
	h.beginShutdown()
	for name, port := range ports {
		if got := acceptsConnections(addrs[name]); got != port.isOpen {
			t.Errorf("%s: the port is open: %v, want %v", name, got, port.isOpen)
		}
	}
	if acceptsConnections(h.feed) {
		t.Error("the port of the transfer is open")
	}
	at := addrs["pages and WebSockets"]
	if page, socket := get(t, at, "/", at), get(t, at, "/chat", at, upgradeHeaders...); page.StatusCode != 200 || socket.StatusCode != 503 {
		t.Errorf("a page gets %s, and a WebSocket %s", page.Status, socket.Status)
	}
}

func TestShutdownKeepsAllPortsOnRequest(t *testing.T) {
	t.Parallel()
	other, sockets := localAddr(t), localAddr(t)
	h := startHeldGateway(t, "<kz:gateway><kz:drain.ports>keep</kz:drain.ports></kz:gateway>"+
		echoAt("other", "tcp://"+other, "")+echoAt("sockets", "ws://"+sockets+"/", ""))
	h.beginShutdown()
	if !acceptsConnections(h.feed) {
		t.Error("the port of the transfer has closed")
	}
	c, in := dialRaw(t, other)
	io.WriteString(c, "hello\n")
	if line, _ := in.ReadString('\n'); line != "" {
		t.Error("a new client is served, although the end of the shutdown would cut it")
	}
	if response := get(t, sockets, "/", sockets, upgradeHeaders...); response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("a WebSocket gets %s, want 503", response.Status)
	}
}

func TestShutdownKeepsAPortWhileItHasEmulatedClients(t *testing.T) {
	t.Parallel()
	at, other := localAddr(t), localAddr(t)
	h := startHeldGateway(t, echoAt("echo", "ws://"+at+"/", "")+echoAt("other", "ws://"+other+"/", ""))
	created := ask(t, at, "POST", "/;e/cbm", at, "X-WebSocket-Version: wseb-1.0", "X-Sequence-No: 0", "Content-Length: 0")
	urls := strings.Fields(strings.ReplaceAll(body(t, created), "http://"+at, ""))
	h.beginShutdown()
	if acceptsConnections(other) {
		t.Error("the port without emulated clients is open")
	}
	const closeCommand = "\x01\x30\x32\xff"
	down := get(t, at, urls[1], at, "X-Sequence-No: 1")
	if got := body(t, down); !strings.Contains(got, closeCommand) {
		t.Errorf("the client gets %s, % x", down.Status, got)
	}
	h.awaitClosed(at)
}

func TestShutdownKeepsAPortWhileItHasResumableSessions(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	h := startHeldGateway(t, serviceXML("chat", "proxy", "ws://"+at+"/", graceProxy(t)))
	c := testkit.Must(client.New("ws://"+at+"/", client.Options{Ping: -1}, client.Handlers{}))
	ctx, leave := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	defer running.Wait()
	defer leave()
	eventually(t, "the client connects", func() bool { return h.Sessions() == 2 })
	h.beginShutdown()
	h.awaitClosed(at)
	log := h.log.String()
	if strings.Index(log, at+" reason=") < strings.Index(log, "Stopping services") {
		t.Errorf("the port has closed before its session:\n%s", log)
	}
}

// Each client has connected before the port closes, and goes on only afterwards.
func TestShutdownServesClientsThatHaveJustConnected(t *testing.T) {
	id := testkit.NewIdentity("127.0.0.1")
	echo := func(c net.Conn, _ string) string {
		io.WriteString(c, "hello\n")
		line, _ := bufio.NewReader(c).ReadString('\n')
		return line
	}
	upgrade := func(c net.Conn, at string) string {
		fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", at, strings.Join(upgradeHeaders, "\r\n"))
		r, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(r.StatusCode)
	}
	const proxied = "<kz:proxy.protocol>true</kz:proxy.protocol><kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>"
	for _, tt := range []struct {
		scheme, options string
		talk            func(c net.Conn, at string) string
		want            string
	}{
		{"tcp", "", echo, "hello\n"}, {"ssl", "", echo, "hello\n"}, {"tcp", proxied, echo, "hello\n"},
		{"ws", "", upgrade, "101"}, {"wss", "", upgrade, "101"},
	} {
		t.Run(tt.scheme, func(t *testing.T) {
			at := localAddr(t)
			g, log := started(t, "<security>"+store(t, "keystore", id)+"</security>"+echoAt("echo", tt.scheme+"://"+at, tt.options))
			var c net.Conn
			c, _ = dialRaw(t, at)
			shutDown(t, g)
			eventually(t, "the port closes", func() bool { return strings.Contains(log.String(), "listeners closed") })
			if tt.options == proxied {
				io.WriteString(c, "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n")
			}
			if tt.scheme == "ssl" || tt.scheme == "wss" {
				config := trusting(id)
				config.ServerName = "127.0.0.1"
				c = tls.Client(c, config)
			}
			defer c.Close()
			if got := tt.talk(c, at); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestShutdownClosesPortsAtOnceAfterAForcedDrain(t *testing.T) {
	t.Parallel()
	const settings = "<kz:gateway><kz:drain.mode>gradual</kz:drain.mode><kz:drain.linger>1s</kz:drain.linger></kz:gateway>"
	h := startHeldGateway(t, settings)
	if err := h.drain.Drain(0, true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the drain takes effect", h.services.catalog.Routes()[0].Draining.Load)
	if !acceptsConnections(h.feed) {
		t.Error("a forced drain has closed the port")
	}
	began := time.Now()
	h.signal()
	h.awaitClosed(h.feed)
	if time.Since(began) >= time.Second {
		t.Error("the port has stayed open during the linger, and has dropped its clients")
	}
}

func TestStartedServiceDoesNotReopenItsPortInAShutdown(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	h := startHeldGateway(t, echoAt("echo", "tcp://"+at, ""))
	if err := h.services.halt("echo", true); err != nil {
		t.Fatal(err)
	}
	h.beginShutdown()
	if err := h.services.halt("echo", false); err != nil || acceptsConnections(at) {
		t.Errorf("the port is open, or: %v", err)
	}
}

func TestShutdownLogsWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	h := startHeldGateway(t, "")
	h.beginShutdown()
	const want = `msg="shutdown waiting" for="1 TCP transfer (feed)" remaining=`
	eventually(t, "the log names the transfer", func() bool { return strings.Contains(h.log.String(), want) })
	if log := h.log.String(); !strings.Contains(log, " kz:drain.timeout=30s\n") {
		t.Errorf("the log does not name the option:\n%s", log)
	}
}
