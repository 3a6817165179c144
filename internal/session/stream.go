package session

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/wsproto"
)

// A Stream is the session of a TCP or UDP peer, either a client or a backend. Each read is delivered as one binary
// frame, and only the payload of an outgoing frame is written.
type Stream struct {
	Entry
	t       Transport
	recv    Receiver
	cause   error
	message *Assembler     // message collects the fragments of the next outgoing datagram. It is nil for TCP.
	closing *streamClosing // closing is nil until the gateway half-closes the connection.

	sentAt uint32 // sentAt is the last tick at which bytes were sent to the peer or were still in flight.
	bulkAt uint32 // bulkAt is the tick of the latest read of at least MinBacklogRead bytes.
	linger lingerState
	tail   writeTail
}

// MaxDatagram is the largest UDP payload over IPv4, in bytes.
const MaxDatagram = 65507

// AcceptStream starts the session of an admitted raw client: a TCP connection, or the UDP datagrams from one address.
// It takes ownership of claim.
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

// DialStream starts connecting to a TCP or UDP backend, and returns the session without waiting. If the dial fails,
// recv.Closed is called. For a UDP backend, each message becomes one datagram.
func DialStream(w *Worker, to DialInfo, recv Receiver) *Stream {
	s := &Stream{Entry: w.BackendEntry(), recv: recv}
	if transport.CarriesDatagrams(to.Path) {
		s.message = new(Assembler)
	}
	w.Loop.Dial(to, func(t Transport) Handler {
		s.t = t
		return s
	})
	return s
}

// Connected is called by the transport when the connection to a backend has been established.
func (s *Stream) Connected() { s.recv.Connected(s) }

// Rehome makes recv receive all further events of this backend connection.
func (s *Stream) Rehome(recv Receiver, _ *Dialing, _ DialInfo) { s.recv = recv }

// WasReached reports false. The method exists to classify failed handshakes, and a raw stream has no handshake.
func (s *Stream) WasReached() bool { return false }

// Connection returns the underlying transport.
func (s *Stream) Connection() Transport { return s.t }

// Served returns the proxy's [Pair] for this session, or nil if it is not proxied.
func (s *Stream) Served() any { return s.recv.Pair() }

// IsWaiting reports whether a reload must postpone moving the session, as while its backend is being dialed.
func (s *Stream) IsWaiting() bool { return s.recv.IsWaiting() }

// SendSignal reports false, because a raw stream cannot carry the gateway's own control messages.
func (s *Stream) SendSignal([]byte) bool { return false }

// Detach reports false, because a raw stream cannot be disconnected and resumed later.
func (s *Stream) Detach(wsproto.Code) bool { return false }

// Follows reports false, because a raw stream cannot receive position markers for resuming a feed.
func (s *Stream) Follows() bool { return false }

// Link returns nil, because no WebSocket underlies a raw stream.
func (s *Stream) Link() Channel { return nil }

// Describe implements [Session]. It clears a.Fenced, which says that input is being discarded, if the stream is only
// half-closed: the client's bytes still reach the backend then.
func (s *Stream) Describe(a *About) { a.Fenced = a.Fenced && s.closing == nil }

// HasBacklog reports whether outgoing bytes are queued for a slow peer, or incoming TCP bytes are held back by a rate
// limit.
func (s *Stream) HasBacklog() bool {
	if throttle, ok := s.t.(*Throttle); ok && throttle.waiting && !s.IsDatagrams() {
		return true
	}
	return IsBehind(s.t) || s.Congested()
}

// Kind returns [KindDatagrams] for UDP, and [KindBytes] for TCP.
func (s *Stream) Kind() Kind {
	if s.IsDatagrams() {
		return KindDatagrams
	}
	return KindBytes
}

// Data delivers the received bytes p to the service as one binary message.
func (s *Stream) Data(p []byte) {
	if s.IsReported() {
		return
	}
	f := &s.Worker().Frame
	*f = wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(len(p)), Data: p}
	s.Received(f)
	noteBulk(s, len(p))
	s.tail.isUnanswered = false
	if s.closing == nil || s.closing.noteRead(s) {
		s.recv.Frame(s, f)
	}
}

// Drained tells the service that the send queue has room again.
func (s *Stream) Drained() {
	s.NoteDrained()
	if !s.IsReported() {
		s.recv.Drained(s)
	}
}

// SetTimeout arranges for [Pair].Timeout to be called once, after d.
func (s *Stream) SetTimeout(d time.Duration) { s.t.SetTimeout(d) }

// HasEOF reports whether the peer has finished sending, as by a FIN.
func (s *Stream) HasEOF() bool { return s.t.HasEOF() }

// ReadsToEnd is a marker method that makes the transport deliver all input even after a write has failed.
func (s *Stream) ReadsToEnd() {}

// Closed reports the end of the connection to the service, and unregisters the session. err is nil after a clean close.
func (s *Stream) Closed(err error) {
	code := wsproto.CodeNormal
	if err != nil && (s.closing == nil || !s.closing.HasAll) {
		code = wsproto.CodeAbnormal
	}
	if !s.IsReported() {
		s.cause = err
		s.Fails(err)
		if hasLostOutput(s) {
			s.MarkIncomplete()
		}
	}
	s.finish(code)
	s.Worker().Remove(s)
}

// Cause returns why the stream ended: [io.EOF] after the peer's FIN, nil if the gateway closed it, or else the error.
func (s *Stream) Cause() error { return s.cause }

func (s *Stream) finish(code wsproto.Code) {
	if !s.IsReported() {
		s.Worker().Over(s, code)
		s.recv.Closed(s, code, nil)
	}
}

// SendFrame writes the payload of f, and ignores control frames. For UDP, it first joins the fragments of a message.
func (s *Stream) SendFrame(f *wsproto.Frame) {
	switch {
	case f.Op.Control():
	case s.closing != nil:
		s.MarkLost(f.Data)
	case s.message != nil:
		s.Sent(f)
		if p, _, whole := s.message.Add(f); whole || len(p) >= MaxDatagram {
			if len(p) > 0 || f.Op != wsproto.OpContinuation { // Skip the empty final fragment of a message that was already sent.
				s.t.Send(p)
			}
			s.message.Release()
		}
	case len(f.Data) > 0:
		s.Sent(f)
		s.sentAt = s.Worker().Ticks()
		s.tail.add(f.Data, s.t.HasEOF())
		s.Worker().WritePayload(s.t, f.Data)
	}
}

// SendShared writes the payloads of m, a batch of messages that is broadcast to many sessions.
func (s *Stream) SendShared(m *Shared) {
	s.SentShared(m)
	s.sentAt = s.Worker().Ticks()
	for _, msg := range m.Messages {
		s.t.Write(msg.Payload)
	}
}

// IsDatagrams reports whether s carries datagrams rather than a byte stream.
func (s *Stream) IsDatagrams() bool { return s.message != nil }

// Abort closes the connection at once, and drops the queued data.
func (s *Stream) Abort() {
	s.Ends(ByServer)
	s.t.Abort()
}

// Pause stops reading from the peer until Resume.
func (s *Stream) Pause() {
	s.Pauses()
	if s.closing != nil {
		s.closing.wasPaused = true
	}
	s.t.Pause()
}

// Resume continues reading from the peer after Pause.
func (s *Stream) Resume() {
	s.Resumes()
	s.t.Resume()
}

// Congested reports whether the send queue is above its high-water mark.
func (s *Stream) Congested() bool { return s.t.Congested() && s.NoteFull(s.t) }

// SetHighWater sets the size of the send queue, in bytes, above which backpressure applies.
func (s *Stream) SetHighWater(n int) { s.t.SetHighWater(n) }

// RemoteAddr implements [Channel].
func (s *Stream) RemoteAddr() netip.AddrPort { return s.t.RemoteAddr() }
