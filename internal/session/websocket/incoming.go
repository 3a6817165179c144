package websocket

import (
	"sync"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/checked"
	"github.com/kzfast/kzfast/wsproto"
)

// incoming is the state of a message that a [Conn] is receiving. A WebSocket borrows one for each read, and keeps it
// only if the read ends inside a message, so idle clients have none.
type incoming struct {
	dec  wsproto.Decoder
	held *buffers.Buffer // held buffers a partial frame or a backend's partial handshake response, or is nil.
}

// incomingPool supplies frame decoder states when the event loop's own reusable state is in use.
var incomingPool = sync.Pool{New: func() any { return new(incoming) }}

// borrowIncoming takes a reusable frame decoder state and stores it in s.in, which must be nil.
func (s *Conn) borrowIncoming(l *loopState) {
	s.in, l.freeIncoming = l.freeIncoming, nil
	if s.in == nil {
		s.in = incomingPool.Get().(*incoming)
	}
}

// returnIncoming releases the frame decoder state s.in for reuse, unless a message is incomplete.
func (s *Conn) returnIncoming(l *loopState) {
	in := s.in
	if in == nil || !in.dec.Idle() || in.held != nil {
		return
	}
	s.in, in.dec = nil, wsproto.Decoder{}
	switch {
	case l.freeIncoming == nil:
		l.freeIncoming = in
	case checked.Enabled:
		checked.Hold(in)
	default:
		incomingPool.Put(in)
	}
}

// idleDecoder is the shared, read-only decoder state of all WebSockets that are between messages.
var idleDecoder wsproto.Decoder

// decoder returns the decoder's state, which the caller must not modify.
func (s *Conn) decoder() *wsproto.Decoder {
	if s.in == nil {
		return &idleDecoder
	}
	return &s.in.dec
}

// heldBytes returns the partial frame or response, or nil. It is valid until release.
func (s *Conn) heldBytes() []byte {
	if s.in == nil || s.in.held == nil {
		return nil
	}
	return s.in.held.B
}

func (s *Conn) release() {
	if s.in != nil && s.in.held != nil {
		buffers.Put(s.in.held)
		s.in.held = nil
	}
}
