package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

const notFoundAnswer = "HTTP/1.1 404 Not Found\r\nContent-Type: text/html\r\nContent-Length: 61\r\n\r\n" +
	"<html><head></head><body><h1>404 Not Found</h1></body></html>"

// withClose adds "Connection: close" as the first header of a response.
func withClose(response string) string {
	return strings.Replace(response, "\r\n", "\r\nConnection: close\r\n", 1)
}

func TestRefusals(t *testing.T) {
	head := func(change ...string) string {
		return strings.NewReplacer(change...).Replace(upgradeHead)
	}
	tests := []struct {
		name, in, want string // want is the beginning of the answer
	}{
		{"unknown authority", head("localhost:8001", "bogus:8001"), notFoundAnswer},
		{"unknown path", head("/echo", "/other"), notFoundAnswer},
		{"path behind the accept", head("/echo", "/echo/x"), "HTTP/1.1 404 WebSocket Upgrade Failure\r\n"},
		{"plain GET", "GET /echo HTTP/1.1\r\nHost: localhost:8001\r\n\r\n", "HTTP/1.1 426 Upgrade Required\r\nConnection: Upgrade, close\r\n"},
		{"plain GET behind the path", "GET /echo/x HTTP/1.1\r\nHost: localhost:8001\r\n\r\n", withClose(notFoundAnswer)},
		{"foreign origin", head("Upgrade: websocket", "Upgrade: websocket\r\nOrigin: http://evil"), "HTTP/1.1 403 Forbidden\r\nContent-Type: text/html\r\nContent-Length: 61\r\n"},
		{"POST", head("GET", "POST"), "HTTP/1.1 405 Method Not Allowed\r\n"},
		{"version 12", head("Version: 13", "Version: 12"), "HTTP/1.1 426 Upgrade Required\r\nConnection: Upgrade\r\n"},
		{"bad key", head("dGhlIHNhbXBsZSBub25jZQ==", "short"), "HTTP/1.1 400 Bad Request\r\n"},
		{"no Host", "GET /echo HTTP/1.1\r\n\r\n", "HTTP/1.1 400 Bad Request\r\n"},
		{"unknown method", "DIVIDE / HTTP/1.1\r\nHost: h\r\n\r\n", "HTTP/1.1 501 Not Implemented\r\n"},
	}
	// A refused upgrade leaves the connection for other requests.
	usable := map[string]bool{"unknown authority": true, "unknown path": true, "path behind the accept": true, "foreign origin": true, "POST": true, "version 12": true, "bad key": true}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w, _ := newTestWorker()
			route, e := echoRoute()
			c := connect(w, route)
			c.data([]byte(tt.in))
			if got := c.text(); !strings.HasPrefix(got, tt.want) {
				t.Errorf("got %q\nwant %q...", got, tt.want)
			}
			if usable := usable[tt.name]; c.closed == usable || e.opened != 0 {
				t.Errorf("closed %v, want %v; service opened %d times", c.closed, !usable, e.opened)
			}
		})
	}
}

// TestHeadInPieces sends the head cut at every position, with a message
// behind it in the same read.
func TestHeadInPieces(t *testing.T) {
	all := upgradeHead + string(masked(wsproto.OpText, true, []byte("early")))
	want := upgradeAnswer + string(plain(wsproto.OpText, true, []byte("early")))
	for cut := 1; cut < len(upgradeHead); cut++ {
		w, _ := newTestWorker()
		route, e := echoRoute()
		c := connect(w, route)
		c.data([]byte(all[:cut]))
		if c.timeout != w.options.HeadTimeout {
			t.Fatalf("cut at %d: timeout %v, want the head's", cut, c.timeout)
		}
		c.data([]byte(all[cut:]))
		if got := c.text(); got != want {
			t.Fatalf("cut at %d: got %q, want %q", cut, got, want)
		}
		if e.opened != 1 {
			t.Fatalf("service opened %d times", e.opened)
		}
	}
}

func TestSlowHeadIsCut(t *testing.T) {
	w, _ := newTestWorker()
	route, _ := echoRoute()
	c := connect(w, route)
	if c.timeout != w.options.IdleTimeout {
		t.Fatalf("timeout %v before the first byte, want %v", c.timeout, w.options.IdleTimeout)
	}
	c.data([]byte("GET"))
	c.timeout = 0
	c.data([]byte(" /echo"))
	if c.timeout != 0 {
		t.Fatal("another byte gives the head more time")
	}
	c.handler.Timeout()
	if !c.aborted {
		t.Fatal("head not cut at its deadline")
	}
}

// A fixedBalancer always decides the same.
type fixedBalancer struct {
	answer Decision
	asked  []ClientKind
}

func (b *fixedBalancer) Balance(q *Query, a *Decision) {
	b.asked = append(b.asked, q.Client)
	*a = b.answer
}

func balancerRoute(a Decision) (*Route, *fixedBalancer) {
	b := &fixedBalancer{answer: a}
	return &Route{Route: session.Route{Accept: "ws://localhost:8001/echo", Path: "/echo"}, Balancer: b, Origins: &origin.Policy{Accept: "http://localhost:8001"}}, b
}

// TestRedirects holds the bytes of protocol.md §4.5 (a) to (c).
func TestRedirects(t *testing.T) {
	member := Decision{Action: ActionRedirect, Location: []byte("http://node1.example.com:8081/echo")}
	directive := Decision{Action: ActionRedirect, Location: []byte("ws://localhost:8001/echo1?.kl=Y")}
	cookie := member
	cookie.SetCookie = []byte("gwha-x=1; Path=/echo; HttpOnly")
	kl := strings.Replace(upgradeHead, "/echo", "/echo?.kl=Y", 1)
	tests := []struct {
		name   string
		in     string
		answer Decision
		kind   ClientKind
		want   string
	}{
		{"a plain client", upgradeHead, member, ClientPlain,
			"HTTP/1.1 302 Found\r\nDate: " + testDate + "\r\nlocation: http://node1.example.com:8081/echo\r\nServer: Kaazing Gateway\r\nContent-Length: 0\r\n\r\n"},
		{"a plain client with affinity", upgradeHead, cookie, ClientPlain,
			"HTTP/1.1 302 Found\r\nDate: " + testDate + "\r\nlocation: http://node1.example.com:8081/echo\r\nServer: Kaazing Gateway\r\nSet-Cookie: gwha-x=1; Path=/echo; HttpOnly\r\nContent-Length: 0\r\n\r\n"},
		{"b directive", kl, directive, ClientDirective,
			upgradeAnswer + "\x82\x23\xEF\x83\xBFRws://localhost:8001/echo1?.kl=Y\x88\x02\x03\xE8"},
		{"c directive, no member", kl, Decision{}, ClientDirective,
			upgradeAnswer + "\x82\x04\xEF\x83\xBFR\x88\x02\x03\xE8"},
		{"no member", upgradeHead, Decision{NoneStatus: 503}, ClientPlain,
			"HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/html\r\nDate: " + testDate + "\r\nRetry-After: 1\r\nServer: Kaazing Gateway\r\nContent-Length: 71\r\n\r\n" +
				"<html><head></head><body><h1>503 Service Unavailable</h1></body></html>"},
		{"no member, compatible", upgradeHead, Decision{NoneStatus: 404}, ClientPlain,
			"HTTP/1.1 404 Not Found\r\nContent-Type: text/html\r\nDate: " + testDate + "\r\nServer: Kaazing Gateway\r\nContent-Length: 61\r\n\r\n" +
				"<html><head></head><body><h1>404 Not Found</h1></body></html>"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w, _ := newTestWorker()
			route, b := balancerRoute(tt.answer)
			c := connect(w, route)
			c.data([]byte(tt.in))
			if got := c.text(); got != tt.want {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
			if usable := tt.kind == ClientPlain; c.closed == usable || len(b.asked) != 1 || b.asked[0] != tt.kind {
				t.Errorf("closed %v, want %v; balancer asked %v, want %v", c.closed, !usable, b.asked, tt.kind)
			}
		})
	}
}

// TestRequestBehindRefusal: the connection of an upgrade that was refused serves what
// comes next. One that does not says so in its answer.
func TestRequestBehindRefusal(t *testing.T) {
	balanced, _ := balancerRoute(Decision{Action: ActionRedirect, Location: []byte("http://b/echo")})
	echo, e := echoRoute()
	refused := strings.Replace(upgradeHead, "Version: 13", "Version: 12", 1)
	withBody := strings.Replace(refused, "\r\n\r\n", "\r\nContent-Length: 5\r\n\r\nGET /", 1)
	for _, tt := range []struct {
		name, first string
		route       *Route
		want        string // the beginning of the second answer; empty for a closed connection
	}{
		{"refused", refused, echo, "HTTP/1.1 101 "},
		{"sent on", upgradeHead, balanced, "HTTP/1.1 302 "},
		{"with content", withBody, echo, ""},
		{"asked to close", strings.Replace(refused, "Connection: Upgrade", "Connection: Upgrade, close", 1), echo, ""},
	} {
		w, _ := newTestWorker()
		c := connect(w, tt.route)
		c.data([]byte(tt.first))
		first := string(c.take())
		if says := strings.Contains(first, "\r\nConnection: close\r\n"); c.closed != (tt.want == "") || says != c.closed {
			t.Errorf("%s: closed %v, first answer %q", tt.name, c.closed, first)
		}
		c.data([]byte(upgradeHead))
		if second := string(c.take()); !strings.HasPrefix(second, tt.want) || tt.want == "" && second != "" {
			t.Errorf("%s: second answer %q, want %s", tt.name, second, tt.want)
		}
	}
	if e.opened != 1 {
		t.Errorf("service opened %d times, want 1", e.opened)
	}
}

// TestRedirectStorm: when many are sent on at once, their connections end, and each is told.
func TestRedirectStorm(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRedirect, Location: []byte("http://b/echo")})
	kept := func() (n int) {
		t.Helper()
		for range 100 {
			c := connect(w, route)
			c.data([]byte(upgradeHead))
			if says := strings.Contains(c.text(), "\r\nConnection: close\r\n"); says != c.closed || !strings.HasPrefix(c.text(), "HTTP/1.1 302 ") {
				t.Fatalf("closed %v, answer %q", c.closed, c.text())
			}
			if !c.closed {
				n++
			}
		}
		return n
	}
	if first, second := kept(), kept(); first != maxKept || second != 0 {
		t.Errorf("%d and %d of 100 connections stayed in one tick, want %d and 0", first, second, maxKept)
	}
	l.advance(session.Tick)
	if n := kept(); n != maxKept {
		t.Errorf("%d stayed in the next tick, want %d", n, maxKept)
	}
}

type lingerWatcher struct {
	session.Transport
	isFast bool
}

func (w *lingerWatcher) CloseFast() { w.isFast = true }

func TestRedirectedClientThatHasSentMoreGetsALingeringClose(t *testing.T) {
	w, _ := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRedirect, Location: []byte("http://b/echo")})
	for range maxKept {
		w.storms()
	}
	for more, wantFast := range map[string]bool{"": true, "GET": false} {
		c := connect(w, route)
		watcher := &lingerWatcher{Transport: c}
		c.handler.(*exchange).t = watcher
		c.data([]byte(upgradeHead + more))
		if watcher.isFast != wantFast || c.closed == wantFast {
			t.Errorf("with %q behind the request: fast close %v, lingering close %v", more, watcher.isFast, c.closed)
		}
	}
}

// Members ask each other whether clients get in.
func TestOptionsOfTheServer(t *testing.T) {
	w, _ := newTestWorker()
	route, _ := echoRoute()
	c := connect(w, route)
	c.data([]byte("OPTIONS * HTTP/1.1\r\nHost: door\r\n\r\n"))
	if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 204 ") || !c.closed {
		t.Errorf("got %q, closed %v", got, c.closed)
	}
}

func TestServeHere(t *testing.T) {
	w, _ := newTestWorker()
	local, e := echoRoute()
	route, _ := balancerRoute(Decision{Action: ActionServe, Local: local, SetCookie: []byte("gwha-x=1")})
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	want := strings.Replace(upgradeAnswer, "Upgrade: websocket\r\n\r\n", "Upgrade: websocket\r\nSet-Cookie: gwha-x=1\r\n\r\n", 1)
	if got := c.text(); got != want || e.opened != 1 {
		t.Fatalf("got %q, want %q; opened %d times", got, want, e.opened)
	}
}

// TestRedirectAllocations: a redirect costs no allocation.
func TestRedirectAllocations(t *testing.T) {
	w, _ := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRedirect, Location: []byte("http://node1.example.com:8081/echo")})
	b := silentBalancer{route.Balancer.(*fixedBalancer).answer}
	route.Balancer = &b
	p := &Port{}
	p.Routes.Store(&Routes{Router: oneRoute{route}})
	head := []byte(upgradeHead)
	c := &tape{}
	c.out.Grow(1 << 20)
	n := testing.AllocsPerRun(200, func() {
		h := w.Open(c, p)
		h.Data(head)
		h.Closed(nil)
		w.Reuse.EndCallback()
		c.out.Reset()
	})
	if n != 0 {
		t.Errorf("%v allocations per redirect, want 0", n)
	}
}

type silentBalancer struct{ answer Decision }

func (b *silentBalancer) Balance(_ *Query, a *Decision) { *a = b.answer }

// TestServeHereKeepsTheServicesRules: who is served on a balancer's behalf is
// judged as at the service's own accept.
func TestServeHereKeepsTheServicesRules(t *testing.T) {
	foreign := strings.Replace(upgradeHead, "Host:", "Origin: http://evil.example\r\nHost:", 1)
	for name, tt := range map[string]struct {
		head    string
		unbound bool
		want    string
	}{
		"foreign page":    {foreign, false, "HTTP/1.1 403 "},
		"service unbound": {upgradeHead, true, "HTTP/1.1 503 "},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newTestWorker()
			local, e := echoRoute()
			local.Origins = &origin.Policy{Accept: "http://member:8001"}
			local.Unbound.Store(tt.unbound)
			route, _ := balancerRoute(Decision{Action: ActionServe, Local: local})
			route.Origins = &origin.Policy{Accept: "http://localhost:8001", Constraints: []origin.Constraint{{Origin: "*", Methods: []string{"GET", "POST"}}}}
			c := connect(w, route)
			c.data([]byte(tt.head))
			if got := c.text(); e.opened != 0 || !strings.HasPrefix(got, tt.want) {
				t.Fatalf("opened %d, answer %q, want %s", e.opened, got, tt.want)
			}
		})
	}
}

// TestRelayIsDrained: a tunnel counts as a session and ends with a drain.
func TestRelayIsDrained(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRelay, Authority: "127.0.0.5:8001", Path: "/echo"})
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	if w.Count() != 1 || route.Sessions() != 1 {
		t.Fatalf("%d sessions, route counts %d, want 1", w.Count(), route.Sessions())
	}
	w.CloseSome(10, wsproto.CodeGoingAway)
	if !c.closed || !l.dials[0].closed {
		t.Fatalf("client closed %v, member closed %v", c.closed, l.dials[0].closed)
	}
	l.dials[0].handler.Closed(nil)
	c.handler.Closed(nil)
	if w.Count() != 0 || route.Sessions() != 0 {
		t.Fatalf("%d sessions left, route counts %d", w.Count(), route.Sessions())
	}
}

// A panicService shows what is left behind a service that fails at once.
type panicService struct{}

func (panicService) Open(session.Channel, *session.Request) session.Receiver { panic("no") }

func TestPanicInOpenLeavesNothing(t *testing.T) {
	echo, _ := echoRoute()
	events, _ := eventsRoute()
	for name, tt := range map[string]struct {
		route *Route
		in    string
	}{
		"WebSocket":    {echo, upgradeHead},
		"emulated":     {echo, "GET /echo/;e/cb HTTP/1.1\r\n" + host + "\r\n"},
		"event stream": {events, "GET /sse HTTP/1.1\r\n" + host + "\r\n"},
	} {
		w, l := newTestWorker()
		tt.route.Service = panicService{}
		c := connect(w, tt.route)
		func() {
			defer func() { _ = recover() }()
			c.data([]byte(tt.in))
		}()
		c.handler.Closed(nil)
		l.advance(2 * detachTimeout)
		if w.Count() != 0 || tt.route.Sessions() != 0 {
			t.Errorf("%s: %d sessions left, route counts %d", name, w.Count(), tt.route.Sessions())
		}
	}
}
