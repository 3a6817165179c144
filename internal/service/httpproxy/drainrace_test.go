package httpproxy

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A drainingVisit drains the backend once its request has a lease, as an operator may on another goroutine.
type drainingVisit struct {
	loophttp.RequestContext
	endpoint *upstream.Endpoint
}

func (v drainingVisit) Request() *session.Request {
	if v.endpoint.Leases() > 0 {
		v.endpoint.Backend.SetDrained(true)
	}
	return v.RequestContext.Request()
}

// A drainingSite has a backend whose listen queue overflows.
type drainingSite struct {
	loophttp.Handler
	pool *upstream.Pool
}

func (s drainingSite) Serve(v loophttp.RequestContext) loophttp.RequestHandler {
	endpoint := s.pool.Endpoints()[0]
	dial := func() pacing.Ticket {
		l := s.pool.NewLease(upstream.Request{})
		l.AcquireAt(endpoint)
		defer l.Release()
		return l.DialInfo(nil).Pacing
	}
	dropped := dial().Watch(0)
	_, _ = dropped.Check(pacing.State{Connected: true, Resent: true, Repeatable: true, SinceSent: time.Hour})
	for range 1000 { // these are never acknowledged, and so fill the window
		dial()
	}
	return s.Handler.Serve(drainingVisit{v, endpoint})
}

// A request that finds the backend's window full asks for a lease again. If that fails, it is refused during Site.Visit.
func TestDrainWhileTheWindowIsFull(t *testing.T) {
	echo := startBackend(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
	r, addr := serve(t, echo, Options{})
	overflowing, _ := serve(t, echo, Options{})
	healthy := r.route.Handler
	r.on(func() { r.route.Handler = drainingSite{overflowing.route.Handler, overflowing.Pool()} })
	if resp := get(t, addr, "/a/"); resp.StatusCode != http.StatusServiceUnavailable {
		t.Fatalf("got %s, want 503", resp.Status)
	}

	r.on(func() { r.route.Handler = healthy })
	c, in := dial(t, addr)
	_, _ = io.WriteString(c, "POST /a/ HTTP/1.1\r\nHost: g\r\nContent-Length: 4\r\n\r\nbody")
	resp, err := http.ReadResponse(in, nil)
	check(t, err)
	if got, panics := bodyOf(t, resp), r.engine().Stats().Panics; got != "body" || panics > 0 {
		t.Errorf("another client's body arrives as %q; %d panics", got, panics)
	}
}
