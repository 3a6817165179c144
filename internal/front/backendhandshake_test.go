package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

// Another client overwrites the read buffer and the worker's request while the first one waits.
func TestWaitingWebSocketIsAdmittedOnceAndKeepsItsOwnRequest(t *testing.T) {
	w, _ := newTestWorker()
	arrivals := 0
	w.options.Arrived = func(Client, bool) { arrivals++ }
	var backend slowBackend
	route := backend.behind(echoRoute())
	const early = "\x82\x85\x00\x00\x00\x00early"
	head := strings.Replace(upgradeHead, " HTTP/1.1", "?.kh=beat HTTP/1.1", 1)
	input := []byte(head + early)
	first, second := connect(w, route), connect(w, route)
	first.data(input)
	clear(input)
	second.data([]byte(upgradeHead))
	backend.handshakes[0](&session.HandshakeResponse{Status: 101})

	local, _ := echoRoute()
	control := connect(w, local)
	control.data([]byte(head + early))
	if got, want := first.text(), control.text(); got != want || !strings.HasSuffix(got, "\x82\x05early") {
		t.Errorf("got %q, but a client that does not wait gets %q", got, want)
	}
	if arrivals != 3 {
		t.Errorf("three clients were dispatched %d times", arrivals)
	}
}

func TestRouteThatHasStoppedAcceptingRefusesAWaitingWebSocket(t *testing.T) {
	for name, tt := range map[string]struct {
		stop func(*Worker, *Route)
		want string
	}{
		"draining":  {func(_ *Worker, r *Route) { r.Draining.Store(true) }, "HTTP/1.1 503 "},
		"withdrawn": {func(_ *Worker, r *Route) { r.Unbound.Store(true) }, "HTTP/1.1 503 "},
		"full":      {func(w *Worker, _ *Route) { w.options.Full = func() bool { return true } }, "HTTP/1.1 503 "},
		"untrusted": {func(w *Worker, _ *Route) { w.options.Trusts = func(*session.Route, Client) bool { return false } }, "HTTP/1.1 403 "},
	} {
		w, _ := newTestWorker()
		var backend slowBackend
		route := backend.behind(echoRoute())
		c := connect(w, route)
		c.data([]byte(upgradeHead))
		tt.stop(w, route)
		backend.handshakes[0](&session.HandshakeResponse{Status: 101})
		if got := c.text(); !strings.HasPrefix(got, tt.want) || route.Sessions() != 0 {
			t.Errorf("%s: the route has %d sessions, and the client gets %q", name, route.Sessions(), got)
		}
	}
}
