package emulation

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A WebSocket is a WebSocket session that is emulated over HTTP requests (protocol.md §6). It belongs to the loop that
// its ID selects, and is not tied to one connection:
//
//	create ──▶ WebSocket ◀─ upstream requests, one at a time  (Upload)
//	            │    │
//	            │    └──▶ the current downstream response      (output, or Poll)
//	            └──▶ Receiver
//
// It handles the connection of a streaming downstream itself, while a long-poll stays with the HTTP server. It uses the
// downstream connection's timer, or its own when there is no downstream.
type WebSocket struct {
	streaming.Core
	w    *Table
	poll *Poll   // the long-poll that is waiting for data, or nil
	up   *Upload // the upstream request in progress, or nil

	upSeq    wse.Sequence
	downSeq  wse.Sequence
	period   uint32 // ticks between heartbeats
	pingTick uint32 // the tick of the last ping
	mode
	enc      wse.Encoding
	commands commandRate
	reading  session.ReadProgress // detects the progress of a slow client
}

// NewWebSocket creates the session that a create request asks for (protocol.md §6.3). The caller must then call
// [WebSocket.Open].
func (w *Table) NewWebSocket(r *session.Route, remote netip.AddrPort, enc wse.Encoding, create *wse.CreateResult) *WebSocket {
	s := &WebSocket{
		Core: w.NewCore(w.NewID(), remote, boundOf(r)), w: w, upSeq: create.Sequence, downSeq: create.Sequence, enc: enc, pingTick: w.Ticks(),
	}
	s.set(modeSequenced, create.Sequenced)
	s.set(modePing, create.Ping)
	w.sockets[s.ID] = s
	s.Begin(s, r, session.Emulations)
	return s
}

// boundOf returns how many bytes may be queued for a client of the route r while the client has no downstream response.
func boundOf(r *session.Route) int32 {
	if n := r.Options.HeldLimit; n > 0 {
		return int32(min(n, 1<<30))
	}
	return 1 << 30
}

// Open passes the session to its service. hasIdleTimeout is set if the client has been granted the idle timeout
// extension.
func (s *WebSocket) Open(req *session.Request, hasIdleTimeout bool) {
	s.set(modeIdleTimeout, hasIdleTimeout)
	s.arm()
	s.Receiver = s.Route().Open(s, req)
}

// Reassign moves the session to r, the route that a reload has given it.
func (s *WebSocket) Reassign(r *session.Route, _ session.ClaimHolder) {
	s.Bound = boundOf(r)
	s.FollowRoute()
	s.Receiver = session.Transfer(r.Service, s, s.Receiver)
	if s.Connection() != nil {
		s.arm()
	}
}

// Connection returns the connection of the current downstream, or nil.
func (s *WebSocket) Connection() session.Transport {
	if s.poll != nil {
		return s.poll.req.Conn()
	}
	return s.Conn
}

// Kind implements [session.Channel], as the following methods do.
func (s *WebSocket) Kind() session.Kind           { return session.KindEmulated }
func (s *WebSocket) Describe(a *session.About)    { a.Fenced = s.Discards() }
func (s *WebSocket) HasBacklog() bool             { return s.Congested() || session.IsBehind(s.Connection()) }
func (s *WebSocket) Evict()                       { s.Close(wsproto.CodeServiceRestart, "") }
func (s *WebSocket) Drain(code wsproto.Code) bool { return s.CloseWrite(code, "") }
func (s *WebSocket) Confirm(string)               { s.Close(wsproto.CodeNormal, "") }
func (s *WebSocket) Follows() bool                { return false }

func (s *WebSocket) Revoke(code wsproto.Code, reason string) {
	session.DiscardBuffered(s.Receiver)
	s.Close(code, reason)
}

type mode uint16

const (
	modeSequenced   mode = 1 << iota
	modePing             // the client understands pings
	modePinged           // the client has been pinged, and has not responded
	modePaused           // the service has paused reading
	modePolling          // a call of respondToPoll has been posted
	modePeerClosed       // the client's CLOSE has arrived
	modeServed           // the session has had a downstream
	modeIdleTimeout      // the idle timeout extension was granted
	modePongDue          // a pong is deferred until the output has drained
	modeTakesLast        // the service still gets the client's messages after the gateway has sent CLOSE
)

func (m *mode) is(bit mode) bool { return *m&bit != 0 }

func (m *mode) set(bit mode, on bool) {
	if on {
		*m |= bit
	} else {
		*m &^= bit
	}
}

// SendFrame implements [session.Channel].
func (s *WebSocket) SendFrame(f *wsproto.Frame) {
	payload, op, ok := s.Assemble(s, f, int(s.Bound))
	if !ok {
		return
	}
	out := streaming.EncodingBuffer(payload)
	defer buffers.Put(out)
	out.B = wse.AppendMessage(out.B, s.enc, op == wsproto.OpText, payload)
	s.Partial.Release()
	s.afterWrite(s.Put(out.B))
}

// SendShared implements [session.Channel].
func (s *WebSocket) SendShared(m *session.Shared) {
	if s.State == session.StateOpen {
		s.SentShared(m)
		s.afterWrite(s.Share(m, asFrames(m, s.enc)))
	}
}

// framingWSE is the first of the keys under which a [session.Shared] caches its encodings, one for each wse.Encoding.
const framingWSE = streaming.FramingEvents + 1

// asFrames returns the messages of m encoded as the frames of an emulated WebSocket.
func asFrames(m *session.Shared, e wse.Encoding) []byte {
	return m.As(framingWSE+int(e), func(dst []byte, m *session.Shared) []byte {
		for i := range m.Messages {
			dst = wse.AppendMessage(dst, e, m.Messages[i].Op == wsproto.OpText, m.Messages[i].Payload)
		}
		return dst
	})
}

// afterWrite handles the result of Put or Share. It aborts the session if the queue has overflowed, ends a response
// that has reached its size limit, or schedules the response to a waiting poll.
func (s *WebSocket) afterWrite(ok bool) {
	switch {
	case !ok:
		s.Ends(session.BySlowness)
		s.Abort()
	case s.IsFull():
		s.reconnect()
	case s.poll != nil && !s.is(modePolling):
		s.set(modePolling, true)
		s.w.Loop.Post(s.respondToPoll)
	}
}

// Pause implements [session.Channel].
func (s *WebSocket) Pause() {
	s.Pauses()
	if s.set(modePaused, true); s.Clock != nil {
		s.Clock.Paused()
	}
	if s.up != nil {
		s.up.req.Conn().Pause()
	}
}

// Resume implements [session.Channel].
func (s *WebSocket) Resume() {
	if !s.is(modePaused) {
		return
	}
	s.Resumes()
	s.set(modePaused, false)
	if s.up != nil {
		s.up.resume()
	}
}

// EOF implements [session.Handler]. It ends the session, because a client that disconnects before RECONNECT may have
// lost frames.
func (s *WebSocket) EOF() { s.reset() }

// Drained implements [session.Handler].
func (s *WebSocket) Drained() {
	if s.is(modePongDue) {
		s.pong()
	}
	if !s.IsReported() {
		s.Receiver.Drained(s)
	}
}

// Closed implements [session.Handler].
func (s *WebSocket) Closed(error) {
	s.Conn = nil
	s.reset()
}
