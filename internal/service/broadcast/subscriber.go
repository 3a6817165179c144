package broadcast

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A subscriber is one client. It belongs to its loop.
type subscriber struct {
	session.Terminal
	h      *hub
	ch     session.Channel
	index  int
	pace   pace
	pass   uint32   // number of the latest pass that has nothing more for it
	next   uint64   // number of the burst it gets next while it is behind
	said   assembly // the client's messages, when these are broadcast
	cursor *cursor  // its place, while that is looked for
}

// A pace is how a subscriber keeps up.
type pace uint8

const (
	steady  pace = iota // it has got everything
	behind              // the hub's backlog has more for it
	cut                 // it is being disconnected
	seeking             // its place is looked for; it gets nothing meanwhile
)

// service is the latest service of the subscriber's hub.
func (s *subscriber) service() *Service { return s.h.from.s }

// deliver sends a burst, or leaves it in the backlog while the client has enough
// to read.
func (s *subscriber) deliver(m *session.Shared) {
	switch {
	case s.pace == behind:
		// An emulated client's response may have ended without a call of
		// Drained.
		s.catchUp()
	case s.pace != steady:
	case len(m.Messages) == 0 && !s.wantsPositions(m):
	case s.ch.Congested():
		s.pace, s.next = behind, s.h.retainPass()
	default:
		s.ch.SendShared(m)
	}
}

// catchUp sends what the client has missed, until it has enough to read again.
func (s *subscriber) catchUp() {
	late := &s.h.backlog
	if s.next < late.first {
		if !s.service().o.DropOldest {
			s.cutOff()
			return
		}
		s.service().dropped.Add(int64(late.first - s.next))
		s.next = late.first
		if s.service().index != nil && s.ch.Follows() {
			s.sendPosition(session.NoPosition, new(time.Duration))
		}
	}
	for s.pace == behind && s.next < late.end() {
		if s.ch.Congested() {
			return
		}
		if s.ch.IsClosing() {
			session.MarkIncomplete(s.ch)
		}
		m := late.at(s.next)
		if s.next++; len(m.Messages) > 0 || s.wantsPositions(m) {
			s.ch.SendShared(m)
		}
	}
	s.leaveBacklog(steady)
}

// cutOff disconnects a client that has more than its limit to read.
func (s *subscriber) cutOff() {
	s.service().disconnected.Add(1)
	s.service().o.Logger.Info("subscriber cut", "addr", s.ch.RemoteAddr().String(), "bytes", s.service().o.MaxPending)
	s.leaveBacklog(cut)
	session.Because(s.ch, session.BySlowness)
	s.ch.Abort()
}

func (s *subscriber) leaveBacklog(p pace) {
	if s.pace == behind {
		s.pace, s.pass = p, s.h.pass.number
		s.h.caughtUp()
	}
}

// Drained implements [session.Receiver]: the client has read enough for more to
// follow.
func (s *subscriber) Drained(session.Channel) {
	if s.pace == behind {
		s.catchUp()
	}
}

// Frame implements [session.Receiver].
func (s *subscriber) Frame(ch session.Channel, f *wsproto.Frame) {
	if !s.service().o.EchoClients {
		return
	}
	s.said.frame(&s.h.from, ch, f)
}

// Closed implements [session.Receiver].
func (s *subscriber) Closed(ch session.Channel, _ wsproto.Code, _ []byte) {
	s.leaveBacklog(cut)
	s.pace = cut
	s.said.Release()
	s.h.from.gone(ch)
	s.h.remove(s)
}
