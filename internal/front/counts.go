package front

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// asked records the start time of req and begins its access log record. It does nothing if req is being served again
// after a wait.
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

// served records a response in the metrics and the access log. bytes is the size of its body, and begins says that it
// starts a session, so that its latency also counts as a handshake's.
func (x *exchange) served(d *delivery, status, bytes int, begins bool) {
	x.endPending()
	var route *session.Route
	if d.route != nil {
		route = &d.route.Route
	}
	t := x.w.Tally(route, d.carrier)
	t.CountStatus(status)
	if x.requestStart.IsZero() { // No request was parsed, so there is no latency to record.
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

// unanswered writes the access log record of a request whose client has disconnected before the response.
func (x *exchange) unanswered(route *Route) {
	if s := x.record; s != nil {
		s.Route, s.Duration = route, time.Since(x.requestStart)
		x.endRecord()
	}
}

// Faults counts the malformed and oversized requests at one port. It is safe for concurrent use.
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
