package session

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/reload/columns"
)

func init() { columns.Register("stream", new(KeptStream)) }

// A KeptStream is a [Stream] on its way into the new process.
type KeptStream struct {
	Transport int
	Receiver  any // as that of a KeptWebSocket
	Datagrams bool
	Message   any    // part of a datagram
	Framed    bool   // they come over a stream,
	Part      []byte // of which this is not a whole one yet
	Throttle  *KeptThrottle
	Closing   *streamClosing
	In, Out   Volume        // of a backend
	Done      Workload      // see [Output.Done]
	SinceSent time.Duration // since bytes were last sent to it
}

// opening is open for the transport that was kept.
func (k *KeptStream) opening(open func(Transport) Handler) func(Transport) Handler {
	if !k.Framed {
		return open
	}
	return AsDatagrams(func(t Transport) Handler {
		t.(*datagramStream).partial = k.Part
		return open(t)
	})
}

func (k *KeptStream) open(t Transport, recv Receiver) *Stream {
	s := &Stream{t: t, recv: recv, closing: k.Closing}
	if k.Datagrams {
		s.message = new(Assembler)
		s.message.Continue(k.Message)
	}
	return s
}

// Busy is for [Kept].Busy. Only datagrams have messages.
func (k *KeptStream) Busy() bool { return k.Message != nil }

// Keep implements [Session].
func (s *Stream) Keep(p Passage) (any, bool) {
	k, ok := new(KeptStream), true
	if s.index >= 0 {
		if k.Receiver, ok = s.recv.Keep(p); !ok {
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
	if k.Throttle, ok = KeepThrottle(s.t, p); !ok {
		return nil, false
	}
	t := Unthrottled(s.t)
	if d, framed := t.(*datagramStream); framed {
		t, k.Framed, k.Part = d.Transport, true, slices.Clone(d.partial)
	}
	k.Transport, ok = p.Keep(t)
	return k, ok
}

// Continue goes on with a client's stream as a conversation of r.
func (k *KeptStream) Continue(w *Worker, about *Kept, r *Route, p Passage) {
	p.Continue(k.Transport, k.opening(func(t Transport) Handler {
		s := k.open(t, Discard{})
		w.Continue(s, about, r)
		r.Tune(t)
		s.t = k.Throttle.Restore(&s.Entry, t, s, s.framing())
		s.recv = r.Resume(s, k.Receiver, p)
		return HandlerOf(s.t, s)
	}))
}

// ContinueDialed goes on with a connection to a back end; nil when that is not there.
func (k *KeptStream) ContinueDialed(w *Worker, _ *Dialing, _ DialInfo, recv Receiver, p Passage) (far Dialed) {
	p.Continue(k.Transport, k.opening(func(t Transport) Handler {
		s := k.open(t, recv)
		s.Entry, far = w.BackendEntry(), s
		s.In, s.sentAt = k.In, w.Ticks()-TicksOf(k.SinceSent)
		s.Out.Restore(w, BackendSide, k.Out, k.Done)
		if k.Closing != nil {
			s.State = StateClosing
		}
		return s
	}))
	return far
}
