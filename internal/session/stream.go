package session

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/dialinfo"
	"github.com/kzfast/kzfast/wsproto"
)

// A Stream is the session of a TCP or UDP peer: each read is delivered as
// one whole binary frame, and of a frame that is sent only the payload goes
// out. It serves tcp accepts and connections to backends.
type Stream struct {
	Entry
	t       Transport
	recv    Receiver
	cause   error
	message *Assembler     // Collects the fragments of the next outgoing datagram. It is nil for TCP.
	closing *streamClosing // The state of the close. It is nil until CloseWrite.

	sentAt uint32 // the tick at which bytes were last sent to the peer, or seen on their way to it
	bulkAt uint32 // the tick of the latest read of MinBacklogRead bytes or more
	linger lingerState

	// wasLastWriteAlert says that the latest write had the size of a TLS close_notify.
	wasLastWriteAlert bool
}

// MaxDatagram is the largest UDP payload over IPv4, in bytes.
const MaxDatagram = 65507

// AcceptStream begins the session of an admitted client that speaks no protocol of ours: an accepted tcp
// connection, or the datagrams of one address. It takes over claim.
func (w *Worker) AcceptStream(req *Request, r *Route, by Carrier, claim *clientlimit.Claim) Handler {
	t := req.Client
	s := &Stream{t: t, recv: Discard{}}
	if by == Datagrams {
		s.message = new(Assembler)
	}
	t.SetHandler(s)
	w.Add(s, r, by)
	s.Hold(claim)
	r.Tune(t)
	s.t = s.Throttled(t, s, s.framing())
	s.recv = r.Open(s, req)
	if by != Datagrams && s.recv.Pair() != nil {
		t.Receipts().Offer()
	}
	return HandlerOf(s.t, s)
}

// DialStream connects and returns the session at once. If the dial fails, recv gets Closed.
// For a UDP backend, each message becomes one datagram.
func DialStream(w *Worker, to DialInfo, recv Receiver) *Stream {
	s := &Stream{Entry: w.BackendEntry(), recv: recv}
	if dialinfo.CarriesDatagrams(to.Path) {
		s.message = new(Assembler)
	}
	w.Loop.Dial(to, func(t Transport) Handler {
		s.t = t
		return s
	})
	return s
}

// Connected is called by the transport of a dialled stream.
func (s *Stream) Connected() { s.recv.Connected(s) }

// Rehome implements [Dialed], as the following methods do.
func (s *Stream) Rehome(recv Receiver, _ *Dialing, _ DialInfo) { s.recv = recv }
func (s *Stream) WasReached() bool                             { return false }
func (s *Stream) Connection() Transport                        { return s.t }
func (s *Stream) Served() any                                  { return s.recv.Pair() }
func (s *Stream) IsWaiting() bool                              { return s.recv.IsWaiting() }
func (s *Stream) SendSignal([]byte) bool                       { return false }
func (s *Stream) Detach(wsproto.Code) bool                     { return false }
func (s *Stream) Follows() bool                                { return false }
func (s *Stream) Link() Channel                                { return nil }

// Describe implements [Session]. The bytes of a client still reach its backend after CloseWrite.
func (s *Stream) Describe(a *About) { a.Fenced = a.Fenced && s.closing == nil }

// HasBacklog also counts the peer's own bytes, if they wait for its rate limit.
func (s *Stream) HasBacklog() bool {
	if throttle, ok := s.t.(*Throttle); ok && throttle.waiting && !s.IsDatagrams() {
		return true
	}
	return IsBehind(s.t) || s.Over()
}

func (s *Stream) Kind() Kind {
	if s.IsDatagrams() {
		return KindDatagrams
	}
	return KindBytes
}

// Data implements [Handler].
func (s *Stream) Data(p []byte) {
	if s.IsReported() {
		return
	}
	f := &s.Worker().Frame
	*f = wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(len(p)), Data: p}
	s.Received(f)
	noteBulk(s, len(p))
	if s.closing == nil || s.closing.noteRead(s) {
		s.recv.Frame(s, f)
	}
}

// Drained implements [Handler].
func (s *Stream) Drained() {
	s.NoteDrained()
	if !s.IsReported() {
		s.recv.Drained(s)
	}
}

// SetTimeout arranges for [Pair].Timeout to be called once, after d.
func (s *Stream) SetTimeout(d time.Duration) { s.t.SetTimeout(d) }

// HasEOF reports whether the peer has ended its direction.
func (s *Stream) HasEOF() bool { return s.t.HasEOF() }

// ReadsToEnd has the transport deliver all that the peer has sent, even if writing to it fails.
func (s *Stream) ReadsToEnd() {}

// Closed implements [Handler].
func (s *Stream) Closed(err error) {
	code := wsproto.CodeNormal
	if err != nil && (s.closing == nil || !s.closing.HasAll) {
		code = wsproto.CodeAbnormal
	}
	if !s.IsReported() {
		s.cause = err
		s.Fails(err)
		if hasLostOutput(s) {
			s.Loses()
		}
	}
	s.finish(code)
	s.Worker().Remove(s)
}

// Cause implements [Dialed].
func (s *Stream) Cause() error { return s.cause }

func (s *Stream) finish(code wsproto.Code) {
	if !s.IsReported() {
		s.Worker().Over(s, code)
		s.recv.Closed(s, code, nil)
	}
}

// SendFrame implements [Channel].
func (s *Stream) SendFrame(f *wsproto.Frame) {
	switch {
	case f.Op.Control():
	case s.closing != nil:
		s.Loses()
	case s.message != nil:
		s.Sent(f)
		if p, _, whole := s.message.Add(f); whole || len(p) >= MaxDatagram {
			if len(p) > 0 || f.Op != wsproto.OpContinuation { // else it is the empty end of a message that has been sent
				s.t.Send(p)
			}
			s.message.Release()
		}
	case len(f.Data) > 0:
		s.Sent(f)
		s.sentAt, s.wasLastWriteAlert = s.Worker().Ticks(), isAlertSize(len(f.Data))
		s.Worker().WritePayload(s.t, f.Data)
	}
}

// SendShared implements [Channel].
func (s *Stream) SendShared(m *Shared) {
	s.SentShared(m)
	s.sentAt = s.Worker().Ticks()
	for _, msg := range m.Messages {
		s.t.Write(msg.Payload)
	}
}

// IsDatagrams reports whether s carries datagrams, and no byte stream.
func (s *Stream) IsDatagrams() bool { return s.message != nil }

// Abort implements [Channel].
func (s *Stream) Abort() {
	s.Ends(ByServer)
	s.t.Abort()
}

// Pause implements [Channel].
func (s *Stream) Pause() {
	s.Pauses()
	if s.closing != nil {
		s.closing.wasPaused = true
	}
	s.t.Pause()
}

// Resume implements [Channel].
func (s *Stream) Resume() {
	s.Resumes()
	s.t.Resume()
}

// Over implements [Channel].
func (s *Stream) Over() bool { return s.t.Over() && s.NoteFull(s.t) }

// SetHighWater implements [Channel].
func (s *Stream) SetHighWater(n int) { s.t.SetHighWater(n) }

// RemoteAddr implements [Channel].
func (s *Stream) RemoteAddr() netip.AddrPort { return s.t.RemoteAddr() }
