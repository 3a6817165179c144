package front

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

func TestRelay(t *testing.T) {
	w, l := newTestWorker()
	addr := netip.MustParseAddrPort("127.0.0.5:8001")
	var dialled netip.AddrPort
	l.onDial = func(a netip.AddrPort, _ *tape) { dialled = a }
	route, _ := balancerRoute(Decision{Action: ActionRelay, Dial: addr, Authority: "127.0.0.5:8001", Path: "/echo", SetCookie: []byte("gwha-x=1"), Client: "none"})
	c := connect(w, route)
	c.data([]byte(strings.Replace(upgradeHead, "/echo HTTP", "/echo?a=1 HTTP", 1) + "early"))
	if dialled != addr {
		t.Fatalf("dialled %v, want %v", dialled, addr)
	}
	member := l.dials[0]
	want := strings.NewReplacer("/echo HTTP", "/echo?a=1 HTTP", "localhost:8001", "127.0.0.5:8001", "\r\n\r\n", "\r\nKz-Relayed-Client: none\r\nX-Forwarded-For: 127.0.0.9\r\nX-Forwarded-Host: localhost:8001\r\nX-Forwarded-Proto: http\r\nConnection: close\r\n\r\n").Replace(upgradeHead)
	if got := member.text(); got != want {
		t.Fatalf("member was sent %q, want %q", got, want)
	}
	member.take()
	frame := string(plain(wsproto.OpText, true, []byte("hi")))
	for i, part := range []string{"HTTP/1.1 103 Early Hints\r\n\r\n" + upgradeAnswer[:40], upgradeAnswer[40:], frame} {
		if got := member.text(); got != "" && i < 2 {
			t.Fatalf("member was sent %q before it agreed", got)
		}
		member.data([]byte(part))
	}
	if got := string(member.take()); got != "early" {
		t.Fatalf("member was sent %q, want what the client was early with", got)
	}
	want = strings.TrimSuffix(upgradeAnswer, "\r\n") + "Set-Cookie: gwha-x=1\r\n\r\n" + frame
	if got := c.text(); got != want {
		t.Fatalf("client got %q, want %q", got, want)
	}
	c.data([]byte("up"))
	if got := member.text(); got != "up" {
		t.Fatalf("member got %q, want %q", got, "up")
	}
	member.over = true
	c.data([]byte("more"))
	if !c.paused {
		t.Fatal("client is read from though the member does not read")
	}
	member.over = false
	member.handler.Drained()
	if c.paused {
		t.Fatal("client is not read from again")
	}
	member.handler.Closed(nil)
	if !c.closed {
		t.Fatal("client kept after its member is gone")
	}
}

// What a member refuses is answered, and no more asked of it.
func TestRelayRefused(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRelay, Dial: netip.MustParseAddrPort("127.0.0.5:8001"), Authority: "127.0.0.5:8001", Path: "/echo"})
	c := connect(w, route)
	c.data([]byte(upgradeHead + "GET /early HTTP/1.1\r\n\r\n"))
	member := l.dials[0]
	member.take()
	const refusal = "HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\n"
	member.data([]byte(refusal + "n"))
	member.data([]byte("o"))
	c.data([]byte("GET /late HTTP/1.1\r\n\r\n"))
	if got := c.text(); got != refusal+"no" {
		t.Errorf("client got %q", got)
	}
	if got := member.text(); got != "" || member.timeout <= 0 {
		t.Errorf("member was sent %q, and is waited for %v", got, member.timeout)
	}
}

// A member that refuses a client is done with the connection, and the client with its
// own: nothing that it sends now would be answered.
func TestRelayRefusedEndsBothConnections(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRelay, Authority: "localhost:8001", Path: "/echo"})
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	far := l.dials[0]
	there, _ := echoRoute()
	there.Subprotocols.Own = []string{"other"}
	member := connect(w, there)
	member.data(far.take())
	if far.data(member.take()); !member.closed {
		t.Fatal("the member keeps the connection")
	}
	far.handler.Closed(nil)
	if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 404 ") || !strings.Contains(got, "\r\nConnection: close\r\n") || !c.closed {
		t.Errorf("client got %q, closed %v", got, c.closed)
	}
}

// A member that trusts this one must not be told what the client says of itself.
func TestRelayNamesClient(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRelay, Dial: netip.MustParseAddrPort("127.0.0.5:8001"), Authority: "127.0.0.5:8001", Path: "/echo"})
	c := connect(w, route)
	c.data([]byte(strings.Replace(upgradeHead, "\r\n\r\n", "\r\nX-Forwarded-For: 1.1.1.1\r\nForwarded: for=1.1.1.1\r\nkz-relayed-client: 1.1.1.1\r\n\r\n", 1)))
	if got := l.dials[0].text(); strings.Contains(got, "1.1.1.1") || !strings.Contains(got, "\r\nX-Forwarded-For: 127.0.0.9\r\n") {
		t.Errorf("member was sent %q", got)
	}
}

// A memberList relays to the first member that was not tried, and then serves
// the client here, if there is a here.
type memberList struct {
	members []string
	here    *Route
}

func (b memberList) Balance(q *Query, a *Decision) {
	*a = Decision{NoneStatus: 503}
	for i, m := range b.members {
		if !slices.Contains(q.Avoid, m) {
			*a = Decision{
				Action: ActionRelay, Member: m, Dial: netip.MustParseAddrPort(fmt.Sprintf("127.0.0.%d:8001", i+2)),
				Authority: m + ":8001", Path: "/echo", SetCookie: []byte("at=" + m),
			}
			return
		}
	}
	if b.here != nil {
		*a = Decision{Action: ActionServe, Local: b.here}
	}
}

const busy = "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nContent-Length: 0\r\n\r\n"

func TestRelayAsksAnotherMember(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{})
	route.Balancer = memberList{members: []string{"a", "b", "c"}}
	c := connect(w, route)
	c.data([]byte(upgradeHead + "early"))
	l.dials[0].handler.Closed(errors.New("connection refused"))
	if len(l.dials) != 2 {
		t.Fatalf("%d members asked after the first refused the connection, want 2", len(l.dials))
	}
	c.data([]byte(" bird"))
	l.dials[1].data([]byte(busy))
	if len(l.dials) != 3 || !l.dials[1].aborted {
		t.Fatalf("%d members asked after the second had no room, want 3; second one let go: %v", len(l.dials), l.dials[1].aborted)
	}
	l.dials[1].handler.Closed(nil)
	if got := l.dials[2].text(); !strings.HasPrefix(got, "GET /echo HTTP/1.1\r\nHost: c:8001\r\n") {
		t.Fatalf("third member was sent %q", got)
	}
	l.dials[2].take()
	l.dials[2].data([]byte(upgradeAnswer))
	if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 101 ") || !strings.Contains(got, "Set-Cookie: at=c\r\n") {
		t.Errorf("client got %q", got)
	}
	if got := l.dials[2].text(); got != "early bird" {
		t.Errorf("third member got %q of what the client sent early", got)
	}
	if w.Count() != 1 || route.Sessions() != 1 {
		t.Errorf("%d tunnels listed, %d counted, want 1", w.Count(), route.Sessions())
	}
}

// A member that misses its heartbeats remains the last resort, also for a client that was waiting for its response.
func TestRelayAsksTheOnlyMemberAgainAfterAFalseAlarm(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{})
	route.Balancer = memberList{members: []string{"a"}}
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	w.VerifyRelays("a")
	if !l.dials[0].aborted {
		t.Fatal("the client keeps waiting for a silent member")
	}
	l.dials[0].handler.Closed(errors.New("reset"))
	if len(l.dials) != 2 {
		t.Fatalf("the member was not asked again, and the client got %q", c.text())
	}
	l.dials[1].data([]byte(upgradeAnswer))
	if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 101 ") {
		t.Errorf("client got %q, want 101", got)
	}
}

func TestRelayGivesUp(t *testing.T) {
	for name, end := range map[string]func(*tape){
		"refused": func(m *tape) { m.handler.Closed(errors.New("connection refused")) },
		"silent": func(m *tape) {
			m.handler.Timeout()
			if !m.aborted {
				t.Error("a silent member is kept")
			}
			m.handler.Closed(errors.New("reset"))
		},
		"full": func(m *tape) { m.data([]byte(busy)) },
	} {
		t.Run(name, func(t *testing.T) {
			w, l := newTestWorker()
			route, _ := balancerRoute(Decision{})
			route.Balancer = memberList{members: []string{"a", "b", "c", "d"}}
			c := connect(w, route)
			c.data([]byte(upgradeHead))
			for i := range maxRelayAttempts {
				if len(l.dials) != i+1 {
					t.Fatalf("%d members asked, want %d", len(l.dials), i+1)
				}
				end(l.dials[i])
			}
			if len(l.dials) != maxRelayAttempts {
				t.Errorf("%d members asked, want %d", len(l.dials), maxRelayAttempts)
			}
			if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 503 ") || !strings.Contains(got, "Retry-After: 1") || strings.Contains(got, "Set-Cookie") {
				t.Errorf("client got %q, want 503 with Retry-After and no cookie", got)
			}
			// A member that sends a 503 counts it itself.
			if got := w.Tally(&route.Route, session.WebSockets).Statuses[0]; name != "full" && (got.Code != 503 || got.Count != 1) {
				t.Errorf("the route has counted %+v, want one 503", got)
			}
		})
	}
}

func TestRelayEndsHere(t *testing.T) {
	w, l := newTestWorker()
	here, e := echoRoute()
	route, _ := balancerRoute(Decision{})
	route.Balancer = memberList{members: []string{"a"}, here: here}
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	l.dials[0].handler.Closed(errors.New("connection refused"))
	if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 101 ") || e.opened != 1 {
		t.Errorf("client got %q", got)
	}
}

// A member that closes while this one drains is no reason to ask another.
func TestRelayIsNotRepeatedInADrain(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{})
	route.Balancer = memberList{members: []string{"a", "b"}}
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	w.CloseSome(1, wsproto.CodeGoingAway)
	l.dials[0].handler.Closed(nil)
	if len(l.dials) != 1 || !c.closed {
		t.Errorf("%d members asked, client closed: %v", len(l.dials), c.closed)
	}
}

// A member that did not let one request in may let the next one in.
func TestNextRequestAsksAllMembersAgain(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{})
	route.Balancer = memberList{members: []string{"a"}}
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	l.dials[0].handler.Closed(errors.New("connection refused"))
	if got := string(c.take()); !strings.HasPrefix(got, "HTTP/1.1 503 ") || c.closed {
		t.Fatalf("client got %q, closed %v, want 503 on a connection that goes on", got, c.closed)
	}
	c.data([]byte(upgradeHead))
	if len(l.dials) != 2 {
		t.Errorf("the member is not asked again: client got %q", c.text())
	}
}
