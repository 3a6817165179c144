package rulestest

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// TestEveryBackendRuleOnEveryPool checks that the requests and the WebSockets of an http.proxy share one pool, whichever
// code serves the WebSockets, and however the backends are written.
func TestEveryBackendRuleOnEveryPool(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, check := range map[string]func(*poolCell){
		"drain": drainsBackend, "drain-by-view": drainsByView, "maximum": sharesMaximum, "rate": sharesRate,
		"health": sharesHealth, "dropped-handshake": survivesDroppedHandshake, "stickiness": sharesPins,
		"forwarding": sharesForwarding, "reload": keepsPoolInReloads, "reload-while-waiting": movesWaitersInReload,
		"statistics": countsHandshakes,
	} {
		for _, mode := range socketModes {
			for _, layout := range []string{"listed", "named"} {
				t.Run(name+"/"+mode.name+"/"+layout, func(t *testing.T) {
					t.Parallel()
					check(newPoolCell(t, mode, layout == "named"))
				})
			}
		}
	}
}

var roundRobin = element("kz:connect.policy", "round-robin")

func drainsBackend(c *poolCell) {
	c.start()
	open := c.socket("/")
	drained := open.replica()
	c.steer("drain", "http://"+drained, "0s")
	c.wantAllAt(c.other(drained))
	c.awaitConnections("http://"+drained, 1)
	c.steer("drain", "http://"+drained, "1ms")
	open.awaitClose()
	c.awaitConnections("http://"+drained, 0)
	c.steer("undrain", "http://"+drained, "")
	c.wantAllAt(drained)
}

func drainsByView(c *poolCell) {
	c.start()
	drained := c.socket("/").replica()
	c.request("/hold").replica()
	if c.mode.properties == "" {
		if text := c.call("GET", "/api/v1/services", "") + c.call("GET", "/metrics", ""); strings.Contains(text, "app-websockets") {
			c.t.Error("a plain http.proxy has a view")
		}
		return
	}
	inView, inSite := c.metric("gateway_upstream_connections{", `"app-websockets"`, "ws://"), c.metric("gateway_upstream_connections{", `"app"`)
	if inView != 1 || inSite != 1 {
		c.t.Errorf("the view has %v connections and the service %v, want 1 each", inView, inSite)
	}
	c.steer("drain", "ws://"+drained, "0s")
	c.wantAllAt(c.other(drained))
	c.steer("undrain", "http://"+drained, "")
	c.wantAllAt(drained)
}

func sharesMaximum(c *poolCell) {
	c.start(element("kz:connect.maximum", "1"))
	request := c.request("/hold")
	first := request.replica()
	socket := c.socket("/")
	c.wantAt(socket, c.other(first))
	waiter := c.socket("/")
	c.awaitWaiting(1)
	request.leave()
	c.wantAt(waiter, first)
}

func sharesRate(c *poolCell) {
	c.start(element("kz:connect.rate", "1"))
	began := time.Now()
	first, second := c.request("/").replica(), c.socket("/").replica()
	if took := time.Since(began); second == first && took < 900*time.Millisecond {
		c.t.Errorf("a backend got two clients in %v", took)
	}
}

// sharesHealth has a request find a backend dead. That then accepts WebSockets again, but fails its probes.
func sharesHealth(c *poolCell) {
	c.start()
	dead := c.request("/", "Connection: close").replica()
	c.replicas[dead].Close()
	c.wantAt(c.request("/"), c.other(dead))
	c.serve(dead, true)
	c.wantAllAt(c.other(dead))
}

func survivesDroppedHandshake(c *poolCell) {
	c.start(element("kz:connect.policy", "hash"), element("kz:connect.hash", "header:Room"))
	home := c.request("/", "Room: 1").replica()
	if status := c.socket("/drop/"+home, "Room: 1").response().StatusCode; status != http.StatusBadGateway {
		c.t.Errorf("status %d, want 502", status)
	}
	c.wantAllAt(home, "Room: 1")
}

func sharesPins(c *poolCell) {
	c.start(element("kz:connect.policy", "hash"), element("kz:connect.hash", "cookie:sid"), element("kz:connect.drain.sessions", "move"))
	logins := []func(string, ...string) *poolClient{c.request, c.request, c.socket, c.socket}
	for _, login := range logins {
		first, cookies := login("/login"), "Cookie: "
		for _, cookie := range first.response().Cookies() {
			cookies += cookie.Name + "=" + cookie.Value + "; "
		}
		if !strings.Contains(cookies, "sid-at=") {
			c.t.Errorf("no pin in %q", cookies)
		}
		c.wantAllAt(first.replica(), cookies)
		c.steer("drain", "http://"+first.replica(), "0s")
		c.wantAllAt(c.other(first.replica()), cookies)
		c.steer("undrain", "http://"+first.replica(), "")
	}
}

func sharesForwarding(c *poolCell) {
	c.start()
	sent := []string{"X-Forwarded-For: 192.0.2.1", "Forwarded: for=192.0.2.1", "X_Forwarded_For: 192.0.2.2", "X-Original-Uri: /a", "api_key: 1"}
	for _, use := range []string{"inject", "ignore", "exclude"} {
		c.reload(c.service(element("use-forwarded", use), element("rewrite-cookie-path", "enabled")))
		page, socket := c.request("/login", sent...).response().Header, c.socket("/login", sent...).response().Header
		for _, name := range []string{"Seen", "Set-Cookie"} {
			if got, want := socket.Get(name), page.Get(name); got != want {
				c.t.Errorf("%s: %s of a WebSocket is %s, want %s", use, name, got, want)
			}
		}
	}
}

// keepsPoolInReloads switches the mode on and off during a drain.
func keepsPoolInReloads(c *poolCell) {
	mode := c.mode
	c.mode = socketModes[0]
	c.start(roundRobin)
	drained := c.socket("/").replica()
	c.steer("drain", "http://"+drained, "0s")
	for _, c.mode = range []socketMode{mode, mode, socketModes[0], mode} {
		open := c.socket("/")
		c.wantAt(open, c.other(drained))
		c.reload(c.service(roundRobin))
		c.wantAllAt(c.other(drained))
		open.leave()
		c.awaitConnections("http://"+drained, 1)
	}
	c.steer("drain", "http://"+c.other(drained), "0s")
	c.awaitConnections("http://"+c.other(drained), 0)
	if n := c.metric("gateway_upstream_connections{", "ws://"); n != 0 {
		c.t.Errorf("the view still counts %v connections", n)
	}
}

func movesWaitersInReload(c *poolCell) {
	maximum := func(n string) string { return element("kz:connect.maximum", n) }
	c.start(maximum("1"))
	c.socket("/").replica()
	c.socket("/").replica()
	waiters := []*poolClient{c.socket("/"), c.socket("/")}
	c.awaitWaiting(2)
	c.reload(c.service(maximum("2")))
	c.wantAt(waiters[0], c.other(waiters[1].replica()))

	last := c.socket("/")
	c.awaitWaiting(1)
	c.mode = socketModes[0]
	c.reload(c.service(maximum("3")))
	if status := last.response().StatusCode; status != http.StatusSwitchingProtocols && status != http.StatusServiceUnavailable {
		c.t.Errorf("status %d for a client that waited while its option was removed", status)
	}
	c.socket("/").replica()
}

// countsHandshakes also checks that a view does not repeat what its site has counted.
func countsHandshakes(c *poolCell) {
	c.start()
	addr := c.request("/hold").replica()
	c.socket("/").replica()
	for range 3 {
		c.socket("/error").response() // with a handover, both replicas get it
	}
	services := c.services()
	first, _ := services[0].BackEnds[0].Find("http://" + addr + "/")
	if got := first.LastMinute; got.Served != 5 || got.Errors != 3 {
		c.t.Errorf("got %+v, want 5 responses and 3 errors", got)
	}
	for _, view := range services[1:] {
		for _, row := range view.BackEnds[0].Rows() {
			if row.LastMinute.Served > 0 || row.Sessions > 1 {
				c.t.Errorf("the view has %+v", row)
			}
		}
	}
}

func TestLatencyIsTheWaitForTheBackend(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	open := func(mode socketMode, send func(*poolCell, string, ...string) *poolClient, path string, lines ...string) (*poolCell, *poolClient) {
		c := newPoolCell(t, mode, false)
		c.start()
		client := send(c, path, lines...)
		await(t, "the backend has the request", func() bool { return c.hanging.Load() > 0 })
		return c, client
	}
	waiting := make(map[*poolCell]*poolClient)
	for _, mode := range socketModes {
		c, client := open(mode, (*poolCell).socket, "/hang")
		waiting[c] = client
	}
	site, upload := open(socketModes[0], (*poolCell).request, "/upload", "Content-Length: 1")
	<-time.After(outage.LateTime + 100*time.Millisecond)
	_, _ = upload.conn.Write([]byte("x"))
	upload.replica()
	if got := site.services()[0].BackEnds[0].LastMinute; got.Served != 1 || got.Latency >= outage.LateTime.Seconds() {
		t.Errorf("a slow upload counts as %+v", got)
	}
	for c, client := range waiting {
		_ = client.conn.Close()
		await(t, c.mode.name+": the wait of a client that gave up counts", func() bool {
			b := c.services()[0].BackEnds[0]
			return b.State == "active" && b.LastMinute.Errors == 0 && b.LastMinute.Latency >= outage.LateTime.Seconds()
		})
	}
}
