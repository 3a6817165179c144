package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A slowGuard is asked, and answers when the test says so.
type slowGuard struct {
	asked []string
	later []func(Login)
}

func (g *slowGuard) Check(_ session.Transport, a []byte, later func(Login)) (Login, bool) {
	g.asked, g.later = append(g.asked, string(a)), append(g.later, later)
	return Login{}, false
}
func (*slowGuard) Native() bool { return true }

// slowRoute is an echo behind a slow guard.
func slowRoute() (*Worker, *Route, *echoService, *slowGuard) {
	w, _ := newTestWorker()
	route, e := echoRoute()
	g := &slowGuard{}
	route.Authenticator = g
	return w, route, e, g
}

// say answers the oldest question.
func (g *slowGuard) say(w *Worker, l Login) {
	later := g.later[0]
	g.later = g.later[1:]
	later(l)
	w.Loop.(*stillLoop).settle()
}

var (
	joe       = Login{Principal: "joe"}
	challenge = Login{Status: 401, Challenge: "Basic"}
)

func TestLoginWaits(t *testing.T) {
	create := "POST /echo/;e/cbm HTTP/1.1\r\n" + host
	for _, c := range []struct{ name, in, want string }{
		{"upgrade", upgradeHead, "HTTP/1.1 101 "},
		{"upgrade and a message", upgradeHead + string(masked(wsproto.OpText, true, []byte("hi"))), "\x81\x02hi"},
		{"create", create + "\r\n", "HTTP/1.1 201 "},
		{"create in chunks", create + "Transfer-Encoding: chunked\r\n\r\n2\r\n>|\r\n1\r\n<\r\n0\r\n\r\n", "HTTP/1.1 201 "},
	} {
		for cut := range len(c.in) {
			w, route, e, g := slowRoute()
			conn := connect(w, route)
			conn.data([]byte(c.in[:cut]))
			conn.data([]byte(c.in[cut:]))
			if len(g.asked) != 1 || conn.text() != "" || e.opened != 0 {
				t.Fatalf("%s, cut at %d: asked %q, said %q", c.name, cut, g.asked, conn.text())
			}
			g.say(w, joe)
			if got := conn.text(); !strings.Contains(got, c.want) || e.opened != 1 || len(g.asked) != 1 {
				t.Fatalf("%s, cut at %d: got %q, opened %d, asked %q", c.name, cut, got, e.opened, g.asked)
			}
		}
	}
}

// What a slow guard refuses is answered as by any other, and the connection serves the
// request behind it.
func TestSlowRefusals(t *testing.T) {
	for _, c := range []struct {
		login Login
		want  string
	}{
		{challenge, "HTTP/1.1 401 Unauthorized\r\n"},
		{Login{Status: 403}, "HTTP/1.1 403 Forbidden\r\n"},
		{Login{Status: 503}, "HTTP/1.1 503 Service Unavailable\r\n"},
	} {
		w, route, e, g := slowRoute()
		conn := connect(w, route)
		conn.data([]byte(upgradeHead + upgradeHead))
		g.say(w, c.login)
		if got := conn.text(); !strings.HasPrefix(got, c.want) || len(g.asked) != 2 {
			t.Fatalf("got %q, want %q; asked %q", got, c.want, g.asked)
		}
		g.say(w, joe)
		if !strings.Contains(conn.text(), "HTTP/1.1 101 ") || e.opened != 1 {
			t.Errorf("the next request got %q", conn.text())
		}
	}
}

// An answer that comes when the client has gone concerns nobody, least of all the next
// connection, which reuses the exchange.
func TestLoginOutlivesItsClient(t *testing.T) {
	w, route, e, g := slowRoute()
	gone := connect(w, route)
	gone.data([]byte(upgradeHead))
	gone.handler.EOF()
	gone.handler.Closed(nil)
	next := connect(w, route)
	next.data([]byte(upgradeHead))
	g.say(w, joe)
	if e.opened != 0 || gone.text() != "" || next.text() != "" {
		t.Fatalf("opened %d; the client that left got %q, the next %q", e.opened, gone.text(), next.text())
	}
	if next.handler.Timeout(); !next.aborted {
		t.Error("a login without an answer has no end")
	}
}

func TestSlowLoginInside(t *testing.T) {
	w, route, e, g := slowRoute()
	c := connect(w, route)
	c.data([]byte(wsxHead))
	c.take()
	request := func() []byte { return masked(wsproto.OpBinary, true, []byte("GET /echo HTTP/1.1\r\n\r\n")) }
	c.data(request())
	if got := c.take(); len(got) > 0 {
		t.Fatalf("answered %q before the guard", got)
	}
	g.say(w, challenge)
	if got := string(c.take()); !strings.Contains(got, "HTTP/1.1 401 ") {
		t.Fatalf("got %q, want 401", got)
	}
	c.data(request())
	g.say(w, joe)
	if got, want := string(c.take()), inner101(t, 201)+endMarker+directiveN; got != want || e.opened != 1 {
		t.Fatalf("got %q, want %q; opened %d", got, want, e.opened)
	}
}

func TestSlowLoginInsideIsLeft(t *testing.T) {
	w, route, e, g := slowRoute()
	c := connect(w, route)
	c.data([]byte(wsxHead))
	c.data(masked(wsproto.OpBinary, true, []byte("GET /echo HTTP/1.1\r\n\r\n")))
	c.handler.Closed(nil)
	c.take()
	g.say(w, joe)
	if got := c.take(); len(got) > 0 || e.opened != 0 {
		t.Fatalf("a client that left got %q, opened %d", got, e.opened)
	}
}

// A message that begins while the guard is asked must not go on at the service, which has
// not seen its beginning.
func TestMessageBegunBeforeLogin(t *testing.T) {
	w, route, e, g := slowRoute()
	c := connect(w, route)
	c.data([]byte(wsxHead))
	c.data(masked(wsproto.OpBinary, true, []byte("GET /echo HTTP/1.1\r\n\r\n")))
	c.take()
	c.data(masked(wsproto.OpText, false, nil))
	g.say(w, joe)
	c.data(masked(wsproto.OpContinuation, true, []byte("hi")))
	if got := string(c.take()); e.opened != 0 || !strings.HasPrefix(got, "\x88\x02\x03\xea") {
		t.Errorf("opened %d, got %q, want close code 1002", e.opened, got)
	}
}

func TestSlowLoginInsideOfClosedWebSocket(t *testing.T) {
	w, route, e, g := slowRoute()
	c := connect(w, route)
	c.data([]byte(wsxHead))
	c.data(masked(wsproto.OpBinary, true, []byte("GET /echo HTTP/1.1\r\n\r\n")))
	for ws := range w.All() {
		ws.Close(wsproto.CodeGoingAway, "")
	}
	c.take()
	g.say(w, joe)
	if got := c.take(); len(got) > 0 || e.opened != 0 {
		t.Fatalf("after our Close frame the client got %q, opened %d", got, e.opened)
	}
}
