package front

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/streaming"
)

// A Passage hands the connections of one event loop to the new process during a binary upgrade. It extends
// [session.Passage] with the port of each connection.
type Passage interface {
	session.Passage
	// Port returns the port that accepted t, which has the given connection number in the snapshot. It returns nil if
	// the new process does not listen on that address.
	Port(number int, t session.Transport) *Port
}

// RouteOf returns the route of the session c. During a [Nested] handshake, c.Route is only a placeholder, and RouteOf
// returns the real route.
func (w *Worker) RouteOf(c session.Session) *session.Route {
	r := c.Route()
	if p, ok := r.Service.(Placeholder); ok {
		return p.StandsFor()
	}
	return r
}

// RestoreSession restores a session from its snapshot after a binary upgrade, and attaches it to the route r.
func (w *Worker) RestoreSession(about *session.Snapshot, r *Route, p Passage) {
	if w.extension != nil && w.extension.Restore(about, r, p) {
		return
	}
	switch what := about.What.(type) {
	case *streaming.EventsSnapshot:
		what.Restore(w.Streams, about, &r.Route, p)
	case *resume.SocketSnapshot:
		w.resumable.RestoreSocket(what, about, &r.Route, r.Resumption, p)
	case *resume.StreamSnapshot:
		w.restoreStream(what, about, r, p)
	case interface {
		Continue(w *session.Worker, about *session.Snapshot, r *session.Route, p session.Passage)
	}:
		what.Continue(w.Worker, about, &r.Route, p)
	case interface {
		restoreSession(w *Worker, about *session.Snapshot, r *Route, p Passage)
	}:
		what.restoreSession(w, about, r, p)
	}
}

// Replayable returns the connection that h handles and its buffered input, if the connection is idle or its request
// can safely be served again from the start. After a binary upgrade, the new process treats it as a new connection and
// replays the input.
func Replayable(h session.Handler) (t session.Transport, read []byte, ok bool) {
	switch h := h.(type) {
	case *exchange:
		isRetryable := h.rc != nil && h.rc.retryLen != 0 && h.rc.status == 0
		isCommitted := h.rc != nil && !isRetryable
		if h.state == stateDone || h.held != nil || isCommitted {
			return nil, nil, false
		}
		return h.t, slices.Clone(h.in.bytes()), true
	case *relayEnd:
		if y := h.r; h == &y.clientEnd && y.awaitsMember() {
			return h.t, slices.Clone(y.sent), true
		}
	}
	return nil, nil, false
}

// A KeptAdmission is the snapshot of a request that is replayed after a binary upgrade. It preserves the request's ID
// and waiting time, and keeps rate limits from counting the request twice.
type KeptAdmission struct {
	Charged   []string  // Charged lists the services whose handshake rate limit has already counted the request.
	Asked     time.Time // Asked is when the request began to wait for a backend, or zero.
	RequestID string
}

// SnapshotAdmission saves the ID, waiting time and rate limit charges of the pending request on h for a binary upgrade.
// [Replayable] must have reported true for h.
func SnapshotAdmission(h session.Handler) (k KeptAdmission) {
	switch h := h.(type) {
	case *exchange:
		k.Charged, k.RequestID = slices.Clone(h.admission.charged), h.requestID
		if h.admission.backendAskedAt != 0 {
			// Compute the time relative to now, because the wall clock may have been adjusted since the process
			// started.
			k.Asked = time.Now().Add(h.admission.backendAskedAt - time.Since(epoch))
		}
	case *relayEnd:
		k.Charged, k.RequestID = h.r.charged, h.r.requestID
	}
	return k
}

// Restore gives the saved ID, waiting time and rate limit charges to the request that h will replay after a binary
// upgrade. h must be fresh from [Worker.Open].
func (k *KeptAdmission) Restore(h session.Handler) {
	if x, ok := h.(*exchange); ok {
		x.admission.charged = k.Charged
		x.requestID = k.RequestID
		x.isTuned = true // The socket keeps the rate that the previous process may have set.
		if !k.Asked.IsZero() {
			x.admission.backendAskedAt = time.Since(epoch) - time.Since(k.Asked)
		}
	}
}

// IsClosing reports whether h handles a connection whose session has announced its end, as by a Close frame.
func IsClosing(h session.Handler) bool {
	switch h := h.(type) {
	case *exchange:
		return h.rc != nil && h.rc.IsClosing()
	case *relayEnd:
		return h.r.IsClosing()
	case interface{ IsClosing() bool }:
		return h.IsClosing()
	}
	return false
}

// saveReplayable passes the connection of h to the new process in a binary upgrade, which replays its request. It
// returns a nil snapshot, and reports whether the handover is possible.
func saveReplayable(h session.Handler, p session.Passage) (any, bool) {
	t, _, ok := Replayable(h)
	if ok {
		_, ok = p.Save(t)
	}
	return nil, ok
}
