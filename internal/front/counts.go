package front

import (
	"errors"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A Served is a request that has got the head of its answer.
type Served struct {
	Method, Path, Agent string
	User                string // who has logged in with the request; "" for nobody
	Client              Client
	Route               *Route // nil when none was found
	Status              int
	Bytes               int // of content that left with the head
	Duration            time.Duration
}

// asked notes that the head of r has arrived, unless r was put off and is served again.
func (x *exchange) asked(r *http1.Request) {
	if !x.since.IsZero() {
		return
	}
	x.since = time.Now()
	if x.w.options.Served != nil {
		agent, _ := r.Header("User-Agent")
		x.record = &Served{Method: string(r.Method), Path: string(r.Path), Agent: string(agent), Client: addressOf(x.t)}
	}
}

// served counts the answer of that status to the request of d. begins says that it
// begins a conversation.
func (x *exchange) served(d *delivery, status, bytes int, begins bool) {
	var route *session.Route
	if d.route != nil {
		route = &d.route.Route
	}
	t := x.w.Tally(route, d.carrier)
	t.Statuses.Count(status, 1)
	if x.since.IsZero() { // it was no request
		return
	}
	now := time.Now()
	took := now.Sub(x.since)
	t.Answers.Observe(took)
	if begins {
		t.Handshakes.Observe(took)
		x.w.Handshakes.Observe(now, took)
	}
	if s := x.record; s != nil {
		s.Route, s.Status, s.Bytes, s.Duration = d.route, status, bytes, took
		x.w.report(s)
	}
	x.since, x.record = time.Time{}, nil
}

// unanswered tells the access log of a request at route whose client has left before the response.
func (x *exchange) unanswered(route *Route) {
	if s := x.record; s != nil {
		s.Route, s.Duration, x.record = route, time.Since(x.since), nil
		x.w.report(s)
	}
}

// report passes s to the access log. A request from the old process has a record even if this one has no log.
func (w *Worker) report(s *Served) {
	if w.options.Served != nil {
		w.options.Served(s)
	}
}

// A Faults counts the requests to one port that break the protocol. Any goroutine may
// use it.
type Faults struct{ Malformed, TooLarge atomic.Uint64 }

func (f *Faults) count(err error) {
	if f == nil {
		return
	}
	var e *http1.StatusError
	if errors.As(err, &e) && (e.Status == 413 || e.Status == 414 || e.Status == 431) {
		f.TooLarge.Add(1)
	} else {
		f.Malformed.Add(1)
	}
}

// An address is a [Client] that outlasts its connection, whose peer the kernel forgets at a reset.
type address netip.AddrPort

func addressOf(c Client) address { return address(c.RemoteAddr()) }

// RemoteAddr implements [Client].
func (a address) RemoteAddr() netip.AddrPort { return netip.AddrPort(a) }
