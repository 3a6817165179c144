package session

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/snapshot/columns"
)

func init() { columns.Register("stream", new(StreamSnapshot)) }

// A StreamSnapshot is the snapshot of a TCP or UDP session for a binary upgrade.
type StreamSnapshot struct {
	Transport int
	Receiver  any // Receiver is the snapshot of the service's state. Only clients have one.
	Datagrams bool
	Message   any    // Message is the snapshot of an outgoing datagram that is not complete.
	Framed    bool   // The datagrams travel over a byte stream, with length prefixes.
	Part      []byte // Part is an incomplete incoming datagram, if Framed is set.
	Throttle  *ThrottleSnapshot
	Closing   *streamClosing
	In, Out   Volume        // In and Out count a backend's traffic. A client's traffic is in [Snapshot].
	Done      Workload      // Done estimates how long the backend has spent processing what it was sent.
	SinceSent time.Duration // SinceSent is the time since the last write to the backend.
}

// opening wraps open so that it restores the datagram framing, if the stream had any.
func (k *StreamSnapshot) opening(open func(Transport) Handler) func(Transport) Handler {
	if !k.Framed {
		return open
	}
	return AsDatagrams(func(t Transport) Handler {
		t.(*datagramStream).partial = k.Part
		return open(t)
	})
}

func (k *StreamSnapshot) open(t Transport, recv Receiver) *Stream {
	s := &Stream{t: t, recv: recv, closing: k.Closing}
	if k.Datagrams {
		s.message = new(Assembler)
		s.message.Continue(k.Message)
	}
	return s
}

// Busy reports whether a datagram is incomplete; see [Snapshot.Busy].
func (k *StreamSnapshot) Busy() bool { return k.Message != nil }

// Snapshot returns a *[StreamSnapshot] for a binary upgrade, and adds the connection to p. It reports false if the new
// process cannot take the session over.
func (s *Stream) Snapshot(p Passage) (any, bool) {
	k, ok := new(StreamSnapshot), true
	if s.index >= 0 {
		k.Receiver, ok = s.recv.Snapshot(p)
		if !ok {
			return nil, false
		}
	}
	if s.closing != nil {
		k.Closing = new(*s.closing)
	}
	if !s.IsListed() {
		k.In, k.Out = s.In, s.Out.Volume()
		k.Done, k.SinceSent = s.Out.Done(s.Worker(), BackendSide), since(s.Worker(), s.sentAt)
	}
	if s.message != nil {
		k.Datagrams, k.Message = true, s.message.Keep()
	}
	k.Throttle = SnapshotThrottle(s.t)
	t := Unthrottled(s.t)
	if d, framed := t.(*datagramStream); framed {
		t, k.Framed, k.Part = d.Transport, true, slices.Clone(d.partial)
	}
	k.Transport, ok = p.Save(t)
	return k, ok
}

// Continue restores a TCP or UDP client after a binary upgrade, as a session of the route r. about has its ID and
// counters, and p supplies the inherited connection.
func (k *StreamSnapshot) Continue(w *Worker, about *Snapshot, r *Route, p Passage) {
	p.Continue(k.Transport, k.opening(func(t Transport) Handler {
		s := k.open(t, Discard{})
		w.Continue(s, about, r)
		r.Tune(t)
		s.t = k.Throttle.Restore(&s.Entry, t, s, s.framing())
		s.recv = r.Resume(s, k.Receiver, p)
		return HandlerOf(s.t, s)
	}))
}

// RestoreBackendConn restores a backend connection. It returns nil if the connection was not inherited.
func (k *StreamSnapshot) RestoreBackendConn(w *Worker, _ *Dialing, _ DialInfo, recv Receiver, p Passage) (backendConn Dialed) {
	p.Continue(k.Transport, k.opening(func(t Transport) Handler {
		s := k.open(t, recv)
		s.Entry, backendConn = w.BackendEntry(), s
		s.In, s.sentAt = k.In, w.Ticks()-TicksOf(k.SinceSent)
		s.Out.Restore(w, BackendSide, k.Out, k.Done)
		if k.Closing != nil {
			s.State = StateClosing
		}
		return s
	}))
	return backendConn
}
