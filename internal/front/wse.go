package front

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An emulated is a WebSocket emulated over HTTP (protocol.md §6). It
// belongs to the loop that its id names, and to no connection:
//
//	create ──▶ emulated ◀── upstream requests, one at a time  (upload)
//	           │    │
//	           │    └──▶ the downstream response under way    (outlet, or poll)
//	           └──▶ Receiver
//
// It handles the connection of a streaming downstream itself; a long-poll
// stays with its exchange. Without a downstream it has a timer of its own.
type emulated struct {
	session.Entry
	outlet
	recv  session.Receiver
	route *Route
	poll  *exchange    // a long-poll that waits for something to say
	late  *pollRequest // how it is answered
	up    *upload      // the upstream request under way
	out   session.Assembler

	id       wse.ID
	remote   netip.AddrPort
	upSeq    wse.Sequence
	downSeq  wse.Sequence
	period   uint32       // ticks between heartbeats
	pingTick uint32       // ticks of the last ping
	code     wsproto.Code // reported to the service, 0 while open
	mode     emulatedMode
	enc      wse.Encoding
	commands commandRate
}

// Served is for [session.Served].
func (s *emulated) Served() any { return s.recv }

type emulatedMode uint16

const (
	modeSequenced  emulatedMode = 1 << iota
	modePing                    // the client understands pings
	modePinged                  // and owes us a pong
	modePaused                  // the service reads no more
	modePolling                 // a poll's answer has been scheduled
	modePeerClosed              // the client's CLOSE has arrived
	modeServed                  // it has had a downstream
	modePromised                // the idle timeout was granted
	modePongDue                 // the client's ping has come while it had much to read
	modeTakesLast               // the service gets the client's messages although our CLOSE is on its way
)

func (s *emulated) is(m emulatedMode) bool { return s.mode&m != 0 }

func (s *emulated) set(m emulatedMode, on bool) {
	if on {
		s.mode |= m
	} else {
		s.mode &^= m
	}
}

// SendFrame implements [session.Channel].
func (s *emulated) SendFrame(f *wsproto.Frame) {
	if s.State != session.StateOpen || f.Op.Control() {
		return
	}
	payload, op, ok := s.out.Add(f)
	if !ok {
		if s.out.Len() > int(s.bound) {
			s.Ends(session.ByLimit)
			s.Abort()
		}
		return
	}
	s.Sent(&wsproto.Frame{Op: op, Len: int64(len(payload)), Data: payload})
	out := encodingBuffer(payload)
	defer buffers.Put(out)
	out.B = wse.AppendMessage(out.B, s.enc, op == wsproto.OpText, payload)
	s.out.Release()
	s.afterWrite(s.put(out.B))
}

// SendShared implements [session.Channel].
func (s *emulated) SendShared(m *session.Shared) {
	if s.State == session.StateOpen {
		s.SentShared(m)
		s.afterWrite(s.share(m, asFrames(m, s.enc)))
	}
}

// Framings of a burst for more than one client.
const (
	framingEvents = iota
	framingWSE    // the first of those by encoding
)

// asFrames is a burst as the frames of an emulated WebSocket.
func asFrames(m *session.Shared, e wse.Encoding) []byte {
	return m.As(framingWSE+int(e), func(dst []byte, m *session.Shared) []byte {
		for i := range m.Messages {
			dst = wse.AppendMessage(dst, e, m.Messages[i].Op == wsproto.OpText, m.Messages[i].Payload)
		}
		return dst
	})
}

// write sends command frames.
func (s *emulated) write(p []byte) { s.afterWrite(s.put(p)) }

// afterWrite resets a client that takes too little, and ends a response that
// has its size.
func (s *emulated) afterWrite(ok bool) {
	switch {
	case !ok:
		s.Ends(session.BySlowness)
		s.Abort()
	case s.full():
		s.reconnect()
	case s.poll != nil && !s.is(modePolling):
		s.set(modePolling, true)
		s.w.Loop.Post(s.answerPolled)
	}
}

// Pause implements [session.Channel].
func (s *emulated) Pause() {
	s.Pauses()
	if s.set(modePaused, true); s.clock != nil {
		s.clock.Paused()
	}
	if s.up != nil {
		s.up.x.t.Pause()
	}
}

// Resume implements [session.Channel].
func (s *emulated) Resume() {
	if !s.is(modePaused) {
		return
	}
	s.Resumes()
	s.set(modePaused, false)
	if s.up != nil {
		s.up.x.unpause()
	}
}

// RemoteAddr implements [session.Channel]: where the create came from.
func (s *emulated) RemoteAddr() netip.AddrPort { return s.remote }

// Data implements [session.Handler]: a client has nothing to say behind the request
// for a downstream.
func (s *emulated) Data([]byte) {}

// EOF implements [session.Handler]: a client that leaves without being told to come
// back may have lost frames.
func (s *emulated) EOF() { s.reset() }

// Drained implements [session.Handler].
func (s *emulated) Drained() {
	if s.is(modePongDue) {
		s.pong()
	}
	if s.code == 0 {
		s.recv.Drained(s)
	}
}

// Closed implements [session.Handler].
func (s *emulated) Closed(error) {
	s.t = nil
	s.reset()
}
