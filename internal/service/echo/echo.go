// Package echo sends every message back to its sender (protocol.md §8.3).
// It keeps no state per conversation: a message is answered inside the buffer
// it was received in, fragment by fragment, with opcode and FIN as they came.
// While a client does not read its echoes, nothing more is read from it.
package echo

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// Options of an echo service. The zero value works.
type Options struct {
	Repeat int // how often each message is sent back; 0 is once
}

// A Service is an echo service. It is immutable and serves any number of
// loops; it is its own receiver for every conversation, unless messages are
// repeated.
type Service struct {
	session.Terminal
	repeat int
}

// New makes an echo service.
func New(o Options) *Service { return &Service{repeat: o.Repeat} }

// Open implements [session.Service].
func (s *Service) Open(session.Channel, *session.Request) session.Receiver {
	if s.repeat > 1 {
		return &repeater{times: s.repeat}
	}
	return s
}

// Snapshot implements [session.Session].
func (s *Service) Snapshot(session.Passage) (any, bool) { return nil, true }

// Continue implements [session.Continuer].
func (s *Service) Continue(ch session.Channel, kept any, _ session.Passage) session.Receiver {
	recv := s.Open(ch, nil)
	if r, ok := recv.(*repeater); ok {
		r.message.Continue(kept)
	}
	return recv
}

// Adopt implements [session.Adopter]. A repeater may be in the middle of a message.
func (s *Service) Adopt(_ session.Channel, old session.Receiver) session.Receiver {
	r, ok := old.(*repeater)
	if !ok {
		return nil
	}
	r.times = s.repeat
	return r
}

// Frame implements [session.Receiver].
func (s *Service) Frame(ch session.Channel, f *wsproto.Frame) {
	ch.SendFrame(f)
	if ch.Congested() {
		ch.Pause()
	}
}

// Drained implements [session.Receiver].
func (s *Service) Drained(ch session.Channel) { ch.Resume() }

// Closed implements [session.Receiver].
func (s *Service) Closed(session.Channel, wsproto.Code, []byte) {}
