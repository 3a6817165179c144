package front

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

// The date in its cookie releases a client from an ill member, so it has to get that cookie although it is refused. Any
// other client must not gain affinity to a member that has refused it.
func TestRefusalHasTheCookieOnlyIfTheBalancerAsks(t *testing.T) {
	const cookie = "gwha-x=1"
	for path, refuse := range map[string]func(Decision) string{
		"served": func(a Decision) string {
			w, _ := newTestWorker()
			var respond func(*session.HandshakeResponse)
			a.Action = ActionServe
			a.Local, _ = echoRoute()
			a.Local.Forwards = true
			a.Local.Handshake = func(_ *session.Worker, _ *session.Request, fn func(*session.HandshakeResponse)) func() {
				respond = fn
				return func() {}
			}
			route, _ := balancerRoute(a)
			c := connect(w, route)
			c.data([]byte(upgradeHead))
			respond(&session.HandshakeResponse{Status: http.StatusBadGateway})
			return c.text()
		},
		"relayed": func(a Decision) string {
			w, l := newTestWorker()
			a.Action, a.Dial, a.Authority, a.Path = ActionRelay, netip.MustParseAddrPort("127.0.0.5:8001"), "127.0.0.5:8001", "/echo"
			route, _ := balancerRoute(a)
			c := connect(w, route)
			c.data([]byte(upgradeHead))
			l.dials[0].data([]byte("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n"))
			return c.text()
		},
	} {
		for _, always := range []bool{false, true} {
			got := refuse(Decision{SetCookie: []byte(cookie), AlwaysSetsCookie: always})
			if !strings.HasPrefix(got, "HTTP/1.1 502 ") || strings.Contains(got, "Set-Cookie: "+cookie) != always {
				t.Errorf("%s, with AlwaysSetsCookie %t: the client gets %q", path, always, got)
			}
		}
	}
}

// A slowBackend holds the handshakes of its routes until the test responds to them.
type slowBackend struct {
	handshakes []func(*session.HandshakeResponse)
}

func (b *slowBackend) behind(route *Route, _ *echoService) *Route {
	route.Forwards = true
	route.Handshake = func(_ *session.Worker, _ *session.Request, respond func(*session.HandshakeResponse)) func() {
		b.handshakes = append(b.handshakes, respond)
		return func() {}
	}
	return route
}

// A fickleBalancer serves each query at the next of its routes, whatever it has chosen before.
type fickleBalancer struct {
	routes []*Route
	chosen []*Decision // has Query.Chosen of each query
}

func (b *fickleBalancer) Balance(q *Query, a *Decision) {
	n := len(b.chosen)
	*a = Decision{Action: ActionServe, Local: b.routes[n%len(b.routes)], SetCookie: fmt.Appendf(a.SetCookie[:0], "query=%d", n)}
	b.chosen = append(b.chosen, q.Chosen)
}

func TestBackendResponseEndsTheBalancing(t *testing.T) {
	accepted, refused := session.HandshakeResponse{Status: 101}, session.HandshakeResponse{Status: 403, FromBackend: true}
	for name, tt := range map[string]struct {
		isEvents bool
		response session.HandshakeResponse
		then     func(*Worker) // happens while the backend thinks
		want     string
	}{
		"accepted":       {response: accepted, want: "HTTP/1.1 101 "},
		"refused":        {response: refused, want: "HTTP/1.1 403 "},
		"event stream":   {isEvents: true, response: accepted, want: "HTTP/1.1 200 "},
		"member is full": {response: accepted, then: func(w *Worker) { w.options.Full = func() bool { return true } }, want: "HTTP/1.1 503 "},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newTestWorker()
			newBalancer, newRoute, request := balancerRoute, echoRoute, upgradeHead
			if tt.isEvents {
				newBalancer, newRoute, request = balancedEvents, eventsRoute, sourceGet
			}
			var backend slowBackend
			b := &fickleBalancer{routes: []*Route{backend.behind(newRoute()), backend.behind(newRoute())}}
			route, _ := newBalancer(Decision{})
			route.Balancer = b
			first, second := connect(w, route), connect(w, route)
			first.data([]byte(request))
			second.data([]byte(request)) // overwrites the worker's answer
			if tt.then != nil {
				tt.then(w)
			}
			backend.handshakes[0](&tt.response)

			got := first.text()
			if !strings.HasPrefix(got, tt.want) || len(b.chosen) != 2 || len(backend.handshakes) != 2 {
				t.Errorf("two clients made %d queries and %d handshakes, and the first got %q", len(b.chosen), len(backend.handshakes), got)
			}
			if hasSession := b.routes[0].Sessions() == 1; hasSession && !strings.Contains(got, "Set-Cookie: query=0\r\n") {
				t.Errorf("the first client lacks its own cookie: %q", got)
			}
		})
	}
}

func TestBalancerIsAskedAgainIfItsTargetFailsOrDrains(t *testing.T) {
	for name, spoil := range map[string]func(*Route) int{
		"fails":        func(*Route) int { return http.StatusBadGateway },
		"drains":       func(r *Route) int { r.Draining.Store(true); return 101 },
		"is withdrawn": func(r *Route) int { r.Unbound.Store(true); return 101 },
	} {
		w, _ := newTestWorker()
		var backend slowBackend
		b := &fickleBalancer{routes: []*Route{backend.behind(echoRoute()), backend.behind(echoRoute())}}
		route, _ := balancerRoute(Decision{})
		route.Balancer = b
		c := connect(w, route)
		c.data([]byte(upgradeHead))
		backend.handshakes[0](&session.HandshakeResponse{Status: spoil(b.routes[0])})
		if len(b.chosen) != 2 || b.chosen[1].Local != b.routes[0] {
			t.Fatalf("the target %s: the queries had the earlier answers %v", name, b.chosen)
		}
		backend.handshakes[1](&session.HandshakeResponse{Status: 101})
		if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 101 ") || b.routes[1].Sessions() != 1 {
			t.Errorf("the target %s: the client gets %q", name, got)
		}
	}
}

// A relay that hears nothing for three seconds sends the client to another member, and so to the backend again.
func TestRelayedEventStreamGetsKeepalivesWhileItsBackendIsSlow(t *testing.T) {
	w, l := newTestWorker()
	var backend slowBackend
	c := connect(w, backend.behind(eventsRoute()))
	c.data([]byte(strings.TrimSuffix(sourceGet, "\r\n") + RelayedClient + ": none\r\nConnection: close\r\n\r\n"))
	l.advance(waitInterval)
	backend.handshakes[0](&session.HandshakeResponse{Status: 101})
	l.advance(waitInterval)
	if got := c.text(); !strings.HasPrefix(got, string(processing)+"HTTP/1.1 200 ") || strings.Count(got, string(processing)) != 1 {
		t.Errorf("the relay gets %q", got)
	}
}
