package front

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A drain closes idle connections just before it closes sessions. An emulated client acknowledges on the connection that it has.
func TestEmulatedClientKeepsItsConnectionToAcknowledgeClose(t *testing.T) {
	c, _ := newWSE(t, "cbm", "")
	c.stream("", "")
	upstream := c.post("", c.frames("hello"))
	other := httpRequest(c.w, c.route, "GET /unknown HTTP/1.1\r\n"+host+"Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	if string(upstream.take()) != upOK || other.closed {
		t.Fatal("the connections are not idle")
	}
	CloseIfIdle(upstream.handler)
	CloseIfIdle(other.handler)
	if upstream.closed || !other.closed {
		t.Fatalf("closed: the emulated client's connection %v, the other connection %v", upstream.closed, other.closed)
	}

	c.w.CloseSome(1, wsproto.CodeGoingAway)
	body := c.body(wse.AppendReconnect(wse.AppendClose(nil)))
	upstream.data(fmt.Appendf(nil, "POST %s HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n%s", c.up, host, len(body), body))
	if got := string(upstream.take()); got != upOK {
		t.Fatalf("the acknowledgement was answered with %q", got)
	}
	if CloseIfIdle(upstream.handler); !upstream.closed {
		t.Error("the connection outlives the session")
	}
}

// A slow client reads a PING, CLOSE or RECONNECT at any time, and answers on the connection that it has.
func TestKeepAliveTimeoutWaitsForTheRequestThatAnEmulatedClientOwes(t *testing.T) {
	const inactivity = 2 * time.Second
	ping := func(c *wseClient, down *tape) {
		down.pending = 100_000
		c.l.advance(inactivity / 2)
		down.handler.Timeout()
	}
	for _, tt := range []struct {
		name   string
		ask    func(c *wseClient, down *tape)
		settle func(c *wseClient, down *tape) // after it, no request is owed
	}{
		{"pong", ping, func(c *wseClient, _ *tape) { c.post("", wse.AppendPong(nil, c.enc)) }},
		{"pong of a client that has hung", ping, func(c *wseClient, down *tape) { c.l.advance(inactivity / 2); down.handler.Timeout() }},
		{"CLOSE",
			func(c *wseClient, _ *tape) { c.w.CloseSome(1, wsproto.CodeGoingAway) },
			func(c *wseClient, _ *tape) { c.post("", wse.AppendClose(nil)) }},
		{"next downstream",
			func(c *wseClient, _ *tape) { c.post("", c.frames(strings.Repeat("x", 2<<10))) },
			func(c *wseClient, _ *tape) { c.stream("", "") }},
		{"next downstream of a client that has vanished",
			func(c *wseClient, _ *tape) { c.post("", c.frames(strings.Repeat("x", 2<<10))) },
			func(c *wseClient, _ *tape) { c.l.advance(c.w.options.DetachTimeout) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, l := newTestWorker()
			route, _ := echoRoute()
			route.Options.Inactivity, route.KeepAlive = inactivity, inactivity
			c := created(t, w, l, route, "cbm", "X-Accept-Commands: ping\r\n")
			down := c.stream("?.kb=1", "")
			early, upstream, reused := c.post("", c.frames("a")), c.post("", c.frames("b")), c.post("", c.frames("c"))
			reused.data([]byte("GET /echo/;e/cx HTTP/1.1\r\n" + host + "\r\n"))
			if early.handler.Timeout(); !early.closed {
				t.Error("a connection outlives its timeout although no request is owed")
			}

			tt.ask(c, down)
			if reused.handler.Timeout(); !reused.closed {
				t.Error("a connection outlives its timeout although its last request was not the session's")
			}
			for range 3 {
				upstream.timeout = 0
				if upstream.handler.Timeout(); upstream.closed || upstream.timeout == 0 {
					t.Fatalf("while a request is owed: closed %v, timeout %v; want it open with a timeout", upstream.closed, upstream.timeout)
				}
			}

			tt.settle(c, down)
			if upstream.handler.Timeout(); !upstream.closed {
				t.Error("the connection stays open although no request is owed any more")
			}
		})
	}
}

// The connection of the create request, or of a long poll, may be the only one that a client has for its next request.
func TestKeepAliveTimeoutWaitsOnEveryConnectionOfAnEmulatedClient(t *testing.T) {
	w, l := newTestWorker()
	route, _ := echoRoute()
	create := func() *tape {
		return httpRequest(w, route, "GET /echo/;e/cbm HTTP/1.1\r\n"+host+"X-Sequence-No: 1\r\n\r\n")
	}
	unused := create()
	if unused.handler.Timeout(); !unused.closed {
		t.Error("a session that has never had a downstream keeps its connection open")
	}

	first := create()
	down := strings.Fields(first.text()[strings.LastIndex(first.text(), "/echo/"):])[0]
	poll := httpRequest(w, route, "GET "+down+"?.ki=p HTTP/1.1\r\n"+host+"X-Sequence-No: 2\r\n\r\n")
	w.CloseSome(2, wsproto.CodeGoingAway)
	l.settle()
	first.handler.Timeout()
	poll.handler.Timeout()
	if first.closed || poll.closed {
		t.Errorf("closed: the connection of the create request %v, that of the poll %v; want neither", first.closed, poll.closed)
	}
}
