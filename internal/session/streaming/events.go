package streaming

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// An EventStream is a server-sent events session, to which a service can only write (protocol.md §7). It belongs to the
// loop that its ID selects. For KAAZING's client library, it survives the loss of its response for a minute.
type EventStream struct {
	Core
	closeCode wsproto.Code // the code passed to CloseWrite
	cut       sse.Cut      // an incomplete UTF-8 character at the end of the last piece of a byte stream
	source    bool         // the client is a native EventSource, which never reconnects to an existing stream
	once      bool         // each response ends after one event, for a client behind a buffering proxy
	block     bool         // each event is followed by padding
}

// NewEventStream creates a stream on the route r. The caller must then call [EventStream.Stream] and Open.
func (w *Table) NewEventStream(r *session.Route, remote netip.AddrPort, isEventSource bool) *EventStream {
	s := &EventStream{Core: w.NewCore(w.NewID(), remote, eventsBound), source: isEventSource}
	w.streams[s.ID] = s
	s.Begin(s, r, session.EventStream)
	return s
}

// Open passes the stream to its service.
func (s *EventStream) Open(req *session.Request) { s.Receiver = s.Route().Open(s, req) }

// Reassign moves the stream to r, the route that a reload has given it.
func (s *EventStream) Reassign(r *session.Route, _ session.ClaimHolder) {
	s.FollowRoute()
	s.Receiver = session.Transfer(r.Service, s, s.Receiver)
}

// Kind implements [session.Channel], as the following methods do.
func (s *EventStream) Kind() session.Kind            { return session.KindEvents }
func (s *EventStream) Connection() session.Transport { return s.Conn }
func (s *EventStream) Describe(*session.About)       {}
func (s *EventStream) HasBacklog() bool {
	return s.Conn != nil && (session.IsBehind(s.Conn) || s.Congested())
}
func (s *EventStream) Confirm(string) { s.Close(wsproto.CodeNormal, "") }
func (s *EventStream) Follows() bool  { return true }

func (s *EventStream) Revoke(code wsproto.Code, reason string) {
	session.DiscardBuffered(s.Receiver)
	s.Close(code, reason)
}

func (s *EventStream) Drain(code wsproto.Code) bool { return s.CloseWrite(code, "") }

// eventsKeepAlive is the idle time after which a keep-alive comment is sent.
const eventsKeepAlive = 30 * time.Second

// eventsBound is the number of bytes that may be queued for a client that has lost its response. It is small because
// most clients never reconnect, as they do not know the stream's own URL.
const eventsBound = 64 << 10

// SendFrame implements [session.Channel].
func (s *EventStream) SendFrame(f *wsproto.Frame) {
	payload, op, ok := s.Assemble(s, f, queueBound)
	if !ok {
		return
	}
	message := s.characters(payload, op)
	out := EncodingBuffer(message)
	defer buffers.Put(out)
	out.B = sse.AppendData(out.B, message)
	s.Partial.Release()
	if len(message) > 0 || len(payload) == 0 {
		s.afterWrite(s.Put(out.B))
	}
}

// characters returns payload adjusted to whole UTF-8 characters. A binary payload may be a piece of a byte stream, so
// an incomplete character at its end is held back for the next call.
func (s *EventStream) characters(payload []byte, op wsproto.Opcode) []byte {
	if !s.cut.Empty() {
		s.w.Text = append(append(s.w.Text[:0], s.cut.Bytes()...), payload...)
		payload = s.w.Text
	}
	if op == wsproto.OpText {
		s.cut = sse.Cut{}
		return payload
	}
	return s.cut.Keep(payload)
}

// SendShared implements [session.Channel].
func (s *EventStream) SendShared(m *session.Shared) {
	switch {
	case s.State != session.StateOpen:
	case m.Positions != nil, s.cut.Empty() && !cutsCharacter(m):
		s.SentShared(m)
		s.afterWrite(s.Share(m, asEvents(m)))
	default:
		for i := range m.Messages {
			p := m.Messages[i].Payload
			s.SendFrame(&wsproto.Frame{Op: m.Messages[i].Op, Fin: true, Len: int64(len(p)), Data: p})
		}
	}
}

// cutsCharacter reports whether a message of m ends in the middle of a character.
func cutsCharacter(m *session.Shared) bool {
	for i := range m.Messages {
		if sse.Ends(m.Messages[i].Payload) {
			return true
		}
	}
	return false
}

// FramingEvents is the key under which a [session.Shared] caches its encoding as events. Higher keys are free.
const FramingEvents = 0

// asEvents returns the messages of m encoded as server-sent events.
func asEvents(m *session.Shared) []byte {
	return m.As(FramingEvents, func(dst []byte, m *session.Shared) []byte {
		p := m.Positions
		if p != nil && p.Gap {
			dst = sse.AppendGap(dst, p.Away.Milliseconds())
		}
		for i := range m.Messages {
			if p != nil {
				dst = sse.AppendID(dst, p.IDs[i])
			}
			dst = sse.AppendData(dst, m.Messages[i].Payload)
		}
		// An event without data is not dispatched, but it updates the last event ID.
		if len(m.Messages) == 0 && p != nil {
			dst = append(sse.AppendID(dst, p.IDs[0]), '\n')
		}
		return dst
	})
}

func (s *EventStream) afterWrite(ok bool) {
	switch {
	case !ok:
		s.Ends(session.BySlowness)
		s.Abort()
	case s.Conn == nil:
	case s.once || s.IsFull():
		s.w.Out = sse.AppendReconnect(s.w.Out[:0], nil)
		s.Conn.Write(s.w.Out)
		s.EndResponse()
		s.Await(s, true, detachTimeout)
	case s.block:
		s.w.Out = sse.AppendBlockPadding(s.w.Out[:0])
		s.Put(s.w.Out)
	}
}

// Pause implements [session.Channel]. It does nothing, because the client sends no messages.
func (s *EventStream) Pause() {}

// Resume implements [session.Channel].
func (s *EventStream) Resume() {}

// Drained implements [session.Handler].
func (s *EventStream) Drained() {
	if s.State == session.StateOpen {
		s.Receiver.Drained(s)
	}
}

// Timeout implements [session.Handler].
func (s *EventStream) Timeout() {
	if s.Conn == nil {
		s.clientLeft(len(s.Queued()) > 0)
		return
	}
	if s.State == session.StateClosing {
		s.checkClosing()
		return
	}
	if s.IsDelayed {
		s.WriteDelayed()
		s.flushed()
		return
	}
	if s.Since(s.LastWrite) >= eventsKeepAlive-session.Tick {
		s.w.Out = sse.AppendKeepAlive(s.w.Out[:0])
		s.Put(s.w.Out)
	}
	s.arm()
}

// SendHeartbeatEarlier makes the next heartbeat due earlier by pause, the time for which the process was suspended. The
// client's timeout kept running during that time.
func (s *EventStream) SendHeartbeatEarlier(pause time.Duration) {
	if s.State == session.StateOpen && !s.IsDelayed && s.Conn != nil {
		s.LastWrite -= session.TicksOf(pause)
		s.arm()
	}
}

func (s *EventStream) arm() {
	s.Conn.SetTimeout(max(eventsKeepAlive-s.Since(s.LastWrite), time.Millisecond))
}

// detachTimeout is how long an event stream waits for its client to reconnect (protocol.md §6.8).
const detachTimeout = 60 * time.Second
