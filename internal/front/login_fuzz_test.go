package front

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

// A patientGuard admits joe, at once or later.
type patientGuard struct{ waits bool }

func (g patientGuard) Check(_ session.Transport, a []byte, later func(Login)) (Login, bool) {
	l := challenge
	if bytes.Contains(a, []byte("joe")) {
		l = joe
	}
	if g.waits {
		later(l)
	}
	return l, !g.waits
}
func (patientGuard) Native() bool { return true }

// FuzzLogin has requests judged by a guard that answers at once and by one that does not:
// clients see no difference.
func FuzzLogin(f *testing.F) {
	const as = host + "Authorization: joe\r\n"
	create := "POST /echo/;e/cbm HTTP/1.1\r\n"
	for _, s := range []string{
		upgradeHead + strings.Replace(upgradeHead, host, as, 1),
		create + host + "\r\n" + create + as + "\r\n" + create + host + "\r\n",
		create + as + "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n" + create + host + "\r\n",
		"GET /sse HTTP/1.1\r\n" + host + "\r\nGET /sse HTTP/1.1\r\n" + as + "\r\n",
		"POST /echo/;e/ct HTTP/1.1\r\n" + host + "Content-Type: application/x-message-http\r\nContent-Length: 48\r\n\r\nGET /echo/;e/ct HTTP/1.1\r\nAuthorization: joe\r\n\r\n",
		strings.Replace(wsxHead, host, as, 1) + string(masked(2, true, []byte("GET /echo HTTP/1.1\r\n\r\n"))),
	} {
		f.Add([]byte(s), 30)
	}
	f.Fuzz(func(t *testing.T, p []byte, cut int) {
		at := min(max(cut, 0), len(p))
		now, later := guarded(patientGuard{}, p[:at], p[at:]), guarded(patientGuard{true}, p[:at], p[at:])
		if now != later {
			t.Fatalf("at once %q\nlater   %q", now, later)
		}
	})
}

// guarded returns the answers to pieces behind a guard, with session ids made equal.
func guarded(g Authenticator, pieces ...[]byte) string {
	w, l := newTestWorker()
	echo := originRoute()
	events, _ := eventsRoute()
	echo.Authenticator, events.Authenticator = g, g
	p := &Port{}
	p.Routes.Store(&Routes{Router: twoRoutes{echo, events}})
	c := &tape{}
	c.handler = w.Open(c, p)
	for _, piece := range pieces {
		c.data(bytes.Clone(piece))
		l.settle()
	}
	got := c.text()
	for id := range emulatedSockets(w) {
		got = strings.ReplaceAll(got, string(id[:]), "id")
	}
	for id := range eventStreams(w) {
		got = strings.ReplaceAll(got, string(id[:]), "id")
	}
	c.handler.Closed(nil)
	return got
}
