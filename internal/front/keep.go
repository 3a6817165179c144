package front

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// A Passage brings the streams of one loop into the new process, and knows where
// their clients came in.
type Passage interface {
	session.Passage
	// Port is where the client of t, the stream of that number, came in; nil if nothing
	// listens there any more.
	Port(number int, t session.Transport) *Port
}

// RouteOf is the route that c belongs to, or will when its handshake is complete.
func (w *Worker) RouteOf(c session.Session) *session.Route {
	r := c.Route()
	if p, ok := r.Service.(*phase); ok {
		return &p.route.Route
	}
	return r
}

// GoOn continues a conversation of the old process on r.
func (w *Worker) GoOn(about *session.Kept, r *Route, p Passage) {
	switch what := about.What.(type) {
	case *websocket.KeptWebSocket:
		if i, ok := what.Receiver.(*KeptInner); ok {
			i.goOn(w, about, what, r, p)
			return
		}
		what.Continue(w.Worker, about, &r.Route, p)
	case *emulation.KeptEmulated:
		w.restoreEmulated(what, about, r, p)
	case *emulation.KeptEvents:
		what.Restore(w.Emulation, about, &r.Route, p)
	case *resume.SocketSnapshot:
		w.resumable.RestoreSocket(what, about, &r.Route, r.Resumption, p)
	case *resume.StreamSnapshot:
		w.restoreStream(what, about, r, p)
	case interface {
		Continue(w *session.Worker, about *session.Kept, r *session.Route, p session.Passage)
	}:
		what.Continue(w.Worker, about, &r.Route, p)
	case interface {
		goOn(w *Worker, about *session.Kept, r *Route, p Passage)
	}:
		what.goOn(w, about, r, p)
	}
}

// Unanswered returns the connection that h has between two requests, or with one that can be
// served from its beginning, and what has been read of it. The new process opens
// the connection anew and reads that first.
func Unanswered(h session.Handler) (t session.Transport, read []byte, ok bool) {
	switch h := h.(type) {
	case *exchange:
		if h.state == stateDone || h.up != nil || h.poll != nil || h.visit != nil && (h.visit.retryLen == 0 || h.visit.status != 0) {
			return nil, nil, false
		}
		return h.t, slices.Clone(h.heldBytes()), true
	case *relayEnd:
		if y := h.r; h == &y.near && y.asks() {
			return h.t, slices.Clone(y.sent), true
		}
	}
	return nil, nil, false
}

// A KeptAdmission is what a request that the new process serves from its beginning must not lose.
type KeptAdmission struct {
	Charged   []string  // the services whose handshake rate it has met
	Asked     time.Time // when it began to wait for a backend; zero if it has not
	RequestID string
}

// KeepAdmission describes the request for which [Unanswered] has reported true.
func KeepAdmission(h session.Handler) (k KeptAdmission) {
	switch h := h.(type) {
	case *exchange:
		if k.Charged, k.RequestID = slices.Clone(h.admission.charged), h.requestID; h.admission.asked != 0 {
			k.Asked = time.Now().Add(h.admission.asked - time.Since(epoch)) // the wall clock may have been set since epoch
		}
	case *relayEnd:
		k.Charged, k.RequestID = h.r.charged, h.r.requestID
	}
	return k
}

// Restore gives k to the first request of h, which [Worker.Open] has just returned.
func (k *KeptAdmission) Restore(h session.Handler) {
	if x, ok := h.(*exchange); ok {
		x.admission.charged = k.Charged
		if x.requestID = k.RequestID; !k.Asked.IsZero() {
			x.admission.asked = time.Since(epoch) - time.Since(k.Asked)
		}
	}
}

// IsClosing reports whether h handles a connection whose conversation has announced its end, as by a Close frame.
func IsClosing(h session.Handler) bool {
	switch h := h.(type) {
	case *exchange:
		return h.visit != nil && h.visit.IsClosing()
	case *relayEnd:
		return h.r.IsClosing()
	case interface{ IsClosing() bool }:
		return h.IsClosing()
	}
	return false
}

// keepUnanswered is Keep for a conversation that has no state but its request, on the connection that h handles. The new
// process can serve that only from its beginning.
func keepUnanswered(h session.Handler, p session.Passage) (any, bool) {
	t, _, ok := Unanswered(h)
	if ok {
		_, ok = p.Keep(t)
	}
	return nil, ok
}
