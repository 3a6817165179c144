package front

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// asked notes that the head of req has arrived, unless req was put off and is served again.
func (x *exchange) asked(req *request) {
	if !x.requestStart.IsZero() {
		return
	}
	x.requestStart = time.Now()
	if x.w.options.Served != nil {
		agent, _ := req.Head.Header("User-Agent")
		host, _ := req.Head.Header("Host")
		x.beginRecord(req.Method, req.target.Path, agent, host, session.Referrer(req.Fields))
	}
}

// served counts the answer of that status to the request of d. begins says that it
// begins a conversation.
func (x *exchange) served(d *delivery, status, bytes int, begins bool) {
	x.endPending()
	var route *session.Route
	if d.route != nil {
		route = &d.route.Route
	}
	t := x.w.Tally(route, d.carrier)
	t.CountStatus(status)
	if x.requestStart.IsZero() { // it was no request
		return
	}
	took := time.Since(x.requestStart)
	t.Answers.Observe(took)
	if begins {
		t.Handshakes.Observe(took)
		x.w.Handshakes.Observe(x.requestStart.Add(took), took)
	}
	if s := x.record; s != nil {
		s.Route, s.Status, s.Bytes, s.Duration = d.route, status, bytes, took
		x.endRecord()
	}
	x.requestStart = time.Time{}
}

// unanswered tells the access log of a request at route whose client has left before the response.
func (x *exchange) unanswered(route *Route) {
	if s := x.record; s != nil {
		s.Route, s.Duration = route, time.Since(x.requestStart)
		x.endRecord()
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
