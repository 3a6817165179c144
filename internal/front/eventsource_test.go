package front

import (
	"errors"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	sourceGet  = "GET /sse HTTP/1.1\r\n" + host + "Accept: text/event-stream\r\n\r\n"
	sourceHead = "HTTP/1.1 200 OK\r\nCache-Control: no-store, no-transform\r\nConnection: close\r\nContent-Type: text/event-stream\r\nDate: " +
		testDate + "\r\nServer: Kaazing Gateway\r\n"
	restOfHead = "X-Accel-Buffering: no\r\nX-Content-Type-Options: nosniff\r\n"
)

// balancedEvents is a balancer for event streams.
func balancedEvents(a Decision) (*Route, *fixedBalancer) {
	b := &fixedBalancer{answer: a}
	return &Route{Route: session.Route{Accept: "sse://localhost:8001/sse", Path: "/sse"}, Balancer: b, Origins: &origin.Policy{Accept: "http://localhost:8001"}}, b
}

// A balancer is asked for an EventSource as for a client that stays; everybody else is known to
// come back to it after a redirect, or asks once.
func TestWhoIsAnEventSource(t *testing.T) {
	const accept = "Accept: text/event-stream\r\n"
	for _, tt := range []struct {
		name, target, lines string
		want                ClientKind
	}{
		{"a browser's", "/sse?topic=a", accept, ClientEvents},
		{"a library's", "/sse", "Accept: application/json, text/event-stream\r\n", ClientEvents},
		{"the vendor's for Java", "/sse", "Accept: */*\r\n", ClientHTTP},
		{"the vendor's for JavaScript", "/sse?topic=a&.kb=512", accept, ClientHTTP},
		{"the vendor's behind a proxy", "/sse?.ki=p", accept, ClientHTTP},
		{"the vendor's, in the path", "/sse&.kb=512", accept, ClientHTTP},
		{"the vendor's from its bridge", "/sse", accept + "X-Origin: http://localhost:8001\r\n", ClientHTTP},
		{"curl", "/sse", "", ClientHTTP},
		{"a page's fetch", "/sse", "Accept: */*\r\n", ClientHTTP},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, _ := newTestWorker()
			route, b := balancedEvents(Decision{Action: ActionRedirect, Location: []byte("http://member/sse")})
			c := httpRequest(w, route, "GET "+tt.target+" HTTP/1.1\r\n"+host+tt.lines+"\r\n")
			if len(b.asked) != 1 || b.asked[0] != tt.want || !strings.Contains(c.text(), "Location: http://member/sse\r\n") {
				t.Errorf("balancer asked %v, want %v; answer %q", b.asked, tt.want, c.text())
			}
		})
	}
}

var retryLine = regexp.MustCompile(`^retry:([5-9]\d\d)\n\n`)

// TestEventSourceServedHere: a stream that a balancer serves is the service's own. Nothing in it
// leads a client away from the balancer.
func TestEventSourceServedHere(t *testing.T) {
	w, _ := newTestWorker()
	here, e := eventsRoute()
	here.Accept, here.Path = "sse://member:8002/news", "/news"
	route, _ := balancedEvents(Decision{Action: ActionServe, Local: here, SetCookie: []byte("gwha-x=1")})
	c := httpRequest(w, route, sourceGet)
	head, events, _ := strings.Cut(c.text(), "\r\n\r\n")
	if want := sourceHead + restOfHead + "Set-Cookie: gwha-x=1"; head != want || !retryLine.MatchString(events) {
		t.Errorf("got %q\nwant %q and retry", c.text(), want)
	}
	if retryLine.FindString(events) != events || e.opened != 1 || here.Sessions() != 1 || route.Sessions() != 0 {
		t.Errorf("stream began %q, %d opened", events, e.opened)
	}
	for _, s := range eventStreams(w) {
		if s.Arrival != session.Balanced {
			t.Errorf("arrival %v", s.Arrival)
		}
	}
	here.Authenticator = refusing{Login{Status: 403}}
	if got := httpRequest(w, route, sourceGet).text(); !strings.HasPrefix(got, "HTTP/1.1 403 ") || strings.Contains(got, "Set-Cookie") {
		t.Errorf("the service's login does not hold: %q", got)
	}
}

// refusing gives everybody the same answer.
type refusing struct{ l Login }

func (g refusing) Check(session.Transport, []byte, func(Login)) (Login, bool) { return g.l, true }
func (refusing) Native() bool                                                 { return true }

const memberStream = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Type: text/event-stream\r\n\r\nretry:700\n\ndata:hello\n\n"

func tunnelledEvents() *Route {
	route, _ := balancedEvents(Decision{})
	route.Balancer = memberList{members: []string{"a", "b", "c"}}
	return route
}

// TestEventSourceTunnelled: it gets the member's answer as it comes, and the member nothing but
// its request, from wherever a reload cuts the answer.
func TestEventSourceTunnelled(t *testing.T) {
	for cut := range len(memberStream) + 1 {
		w, l := newTestWorker()
		route := tunnelledEvents()
		c := httpRequest(w, route, sourceGet+"GET /early HTTP/1.1\r\n\r\n")
		if got := l.dials[0].text(); !strings.HasPrefix(got, "GET /echo HTTP/1.1\r\nHost: a:8001\r\nAccept: text/event-stream\r\n") || !strings.HasSuffix(got, "\r\nConnection: close\r\n\r\n") {
			t.Fatalf("member was sent %q", got)
		}
		l.dials[0].take()
		l.dials[0].data([]byte(memberStream[:cut]))
		w = renew(t, w, l, route, c)
		member, rest := l.dials[len(l.dials)-1], memberStream[cut:]
		if len(l.dials) > 1 {
			member.take()
			rest = memberStream
		}
		member.data([]byte(rest))
		c.data([]byte("GET /late HTTP/1.1\r\n\r\n"))
		if got, want := c.text(), strings.Replace(memberStream, "\r\n\r\n", "\r\nSet-Cookie: at=a\r\n\r\n", 1); got != want || member.text() != "" {
			t.Fatalf("cut at %d: client got %q, member %q", cut, got, member.text())
		}
		if w.Count() != 1 {
			t.Fatalf("cut at %d: %d tunnels", cut, w.Count())
		}
		if member.handler.Closed(nil); !c.closed {
			t.Fatalf("cut at %d: the client does not hear that its member has gone", cut)
		}
		if c.handler.Closed(nil); w.Count() != 0 {
			t.Fatalf("cut at %d: the tunnel stays", cut)
		}
	}
}

func TestEventSourceFindsAnotherMember(t *testing.T) {
	w, l := newTestWorker()
	c := httpRequest(w, tunnelledEvents(), sourceGet)
	l.dials[0].handler.Closed(errors.New("connection refused"))
	l.dials[1].data([]byte(busy))
	if len(l.dials) != maxRelayAttempts {
		t.Fatalf("%d members asked, want %d", len(l.dials), maxRelayAttempts)
	}
	l.dials[2].data([]byte(memberStream))
	if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 200 OK\r\n") || !strings.Contains(got, "\r\nSet-Cookie: at=c\r\n") || !strings.HasSuffix(got, "data:hello\n\n") {
		t.Errorf("got %q", got)
	}
}

// An EventSource never asks again after a refusal: one that does not last is no refusal for it, but for
// everybody else, and for the member that asks on behalf of one.
func TestEventSourceComesBack(t *testing.T) {
	served := func(edit func(*Route, *Worker)) func(*Worker) *Route {
		return func(w *Worker) *Route {
			route, _ := eventsRoute()
			edit(route, w)
			return route
		}
	}
	balanced := func(a Decision) func(*Worker) *Route {
		return func(*Worker) *Route { route, _ := balancedEvents(a); return route }
	}
	dialled := func(end func(*tape)) func(*Worker) *Route {
		return func(w *Worker) *Route {
			w.Loop.(*stillLoop).onDial = func(_ netip.AddrPort, t *tape) { w.Loop.Post(func() { end(t) }) }
			return tunnelledEvents()
		}
	}
	guarded := func(status int) func(*Worker) *Route {
		return served(func(r *Route, _ *Worker) { r.Authenticator = refusing{Login{Status: status}} })
	}
	for _, tt := range []struct {
		name   string
		route  func(*Worker) *Route
		status string // for others
		stays  bool   // the status is for an EventSource too
	}{
		{"member full", served(func(_ *Route, w *Worker) { w.options.Full = func() bool { return true } }), "503", false},
		{"member draining", served(func(r *Route, _ *Worker) { r.Draining.Store(true) }), "503", false},
		{"too many wait", served(func(_ *Route, w *Worker) { w.Streams.MaxWaiting = 0 }), "503", false},
		{"login server away", guarded(503), "503", false},
		{"too many logins", guarded(429), "429", false},
		{"service withdrawn", served(func(r *Route, _ *Worker) { r.Unbound.Store(true) }), "404", false},
		{"balancer withdrawn", func(*Worker) *Route {
			route, _ := balancedEvents(Decision{})
			route.Unbound.Store(true)
			return route
		}, "404", false},
		{"no member", balanced(Decision{NoneStatus: 503}), "503", false},
		{"no member, as KAAZING Gateway says it", balanced(Decision{NoneStatus: 404}), "404", true},
		{"members out of reach", dialled(func(t *tape) { t.handler.Closed(errors.New("connection refused")) }), "", false},
		{"members full", dialled(func(t *tape) { t.data([]byte(busy)) }), "", false},
		{"members refuse", dialled(func(t *tape) { t.data([]byte("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")) }), "", true},
		{"login wanted", guarded(401), "401", true},
		{"login refused", guarded(403), "403", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ask := func(head string) *tape {
				w, l := newTestWorker()
				c := httpRequest(w, tt.route(w), head)
				l.settle()
				return c
			}
			c := ask(sourceGet)
			head, events, _ := strings.Cut(c.text(), "\r\n\r\n")
			came := strings.HasPrefix(head, "HTTP/1.1 200 OK\r\nCache-Control: no-store, no-transform\r\nConnection: close\r\nContent-Type: text/event-stream\r\n") &&
				retryLine.FindString(events) == events && events != "" && c.closed
			if came == tt.stays {
				t.Errorf("an EventSource gets %q, closed %v", c.text(), c.closed)
			}
			if tt.status == "" {
				return
			}
			for who, lines := range map[string]string{"curl": "", "the vendor's client": "Accept: */*\r\n", "another member": "Accept: text/event-stream\r\n" + RelayedClient + ": none\r\n"} {
				got := ask("GET /sse HTTP/1.1\r\n" + host + lines + "\r\n").text()
				if want := tt.status; !strings.HasPrefix(got, "HTTP/1.1 "+want) && (who != "another member" || !strings.HasPrefix(got, "HTTP/1.1 503")) {
					t.Errorf("%s gets %q, want %s", who, got, want)
				}
			}
		})
	}
}

// A page of another origin must be able to read the answer, or the browser gives up all the same.
func TestEventSourceOfAnotherPageComesBack(t *testing.T) {
	closed, _ := eventsRoute()
	closed.Draining.Store(true)
	withdrawn, _ := eventsRoute()
	withdrawn.Unbound.Store(true)
	for name, route := range map[string]*Route{"closed": closed, "withdrawn": withdrawn, "tunnelled": tunnelledEvents()} {
		w, l := newTestWorker()
		l.onDial = func(_ netip.AddrPort, t *tape) { l.Post(func() { t.data([]byte(busy)) }) }
		route.Origins.Constraints = []origin.Constraint{{Origin: "http://page:80", Methods: []string{"GET", "POST"}}}
		c := httpRequest(w, route, strings.Replace(sourceGet, "\r\n\r\n", "\r\nOrigin: http://page\r\n\r\n", 1))
		l.settle()
		if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 200 ") || !strings.Contains(got, "\r\nAccess-Control-Allow-Origin: http://page\r\n") {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

// What a client hears at the end of its stream decides when it is back.
func TestEventsEnd(t *testing.T) {
	for code, want := range map[wsproto.Code]string{
		wsproto.CodeNormal: `^retry:60000\n\n$`, wsproto.CodeGoingAway: `^retry:[5-9]\d\d\n\n$`, wsproto.CodeServiceRestart: `^retry:[5-9]\d\d\n\n$`,
		wsproto.CodeTryAgainLater: `^retry:[1-4]\d\d\d\n\n$`,
	} {
		w, l := newTestWorker()
		route, _ := eventsRoute()
		c, s, _ := follow(t, w, route, "/sse")
		s.Close(code, "")
		l.settle()
		if got := c.text(); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("after %d: %q, want %s", code, got, want)
		}
	}
}
