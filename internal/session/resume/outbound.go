package resume

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file handles the messages that a [Socket] sends to its client:
//
//	acknowledged │ in flight: sent, and still buffered │ unsent: the window is full, or the client is absent
//
// A message starts only while less than a window is in flight, and is then sent to its end. That way, no control
// message is stuck behind a partial message that is waiting for an acknowledgement.

// SendFrame implements [session.Channel].
func (s *Socket) SendFrame(f *wsproto.Frame) {
	if s.State != session.StateOpen {
		s.MarkIncomplete()
		return
	}
	sent := session.Volume{Bytes: uint64(len(f.Data))}
	if !s.out.InMessage() {
		sent.Messages = 1
	}
	s.AddOut(sent)
	switch s.enqueue(f); {
	case s.is(revoked) && f.End():
		s.Abort()
	case s.is(endDue) && s.State == session.StateOpen && !s.out.InMessage():
		s.flags |= takesLast
		s.sendEnd(s.code, "")
	}
}

// SendShared implements [session.Channel].
func (s *Socket) SendShared(m *session.Shared) {
	for _, message := range m.Messages {
		s.SendFrame(&wsproto.Frame{Op: message.Op, Fin: true, Len: int64(len(message.Payload)), Data: message.Payload})
	}
}

func (s *Socket) enqueue(f *wsproto.Frame) {
	direct, before := s.unsent == 0 && s.maySend(), s.out.Len()
	s.out.Append(f)
	if direct {
		s.transmit(f)
	} else {
		s.unsent += int32(s.out.Len() - before)
	}
	s.dropOversized()
	if s.out.Cap()+s.in.size() != int(s.charged) {
		s.account()
	}
}

// maySend reports whether the next frame may be written to the link.
func (s *Socket) maySend() bool {
	switch {
	case s.link == nil:
		return false
	case s.is(linkInMessage):
		return true
	case s.is(linkPaused), s.is(opening) && s.link.AwaitsAnswer():
		// Ignore the flow-control window, because no acknowledgement can arrive in this state.
		s.out.Trim(s.options.Window + int(s.unsent))
		return true
	}
	return s.out.Len()-int(s.unsent) < s.options.Window && s.acked >= s.out.First()
}

func (s *Socket) transmit(f *wsproto.Frame) {
	last := f.Last()
	if s.link.SendFrame(f); s.link == nil {
		return
	}
	if !last {
		s.flags |= linkInMessage
		return
	}
	if s.flags &^= linkInMessage; s.is(ackDue) {
		s.acknowledge()
	}
}

// transmitNext sends the first unsent frame.
func (s *Socket) transmitNext() {
	f, held := &s.table.frame, s.out.Records()
	s.unsent = int32(len(held[len(held)-int(s.unsent):].Next(f)))
	s.transmit(f)
}

// dropOversized stops buffering a message that is larger than the window. If the connection is lost before the client
// has received that message, the session cannot be resumed.
func (s *Socket) dropOversized() {
	if s.is(linkInMessage) && s.out.PartialLen() > s.options.Window {
		s.out.Truncate()
	}
}

// flush sends as many unsent messages as the window allows, and tells the service if it may write again.
func (s *Socket) flush() {
	for s.unsent > 0 && s.maySend() {
		s.transmitNext()
	}
	s.dropOversized()
	s.account()
	if s.State == session.StateOpen && !s.Congested() {
		s.recv.Drained(s)
	}
}

// onAck handles an acknowledgement. count is the number of messages that the client has received.
func (s *Socket) onAck(count uint64) {
	if count < s.acked || count > s.out.Count() {
		s.fail(errCount)
		return
	}
	progressed := count > s.acked
	s.acked = count
	if s.out.DropBefore(count); s.out.Len() < int(s.unsent) { // the client acknowledges messages that were never sent
		s.fail(errCount)
		return
	}
	switch {
	case s.finishCloseIfDone():
		return
	case s.State == session.StateClosing && progressed:
		s.awaitClient() // restart the timeout, so that a slow client is not cut off
	}
	s.flush()
}

// Congested implements [session.Channel].
func (s *Socket) Congested() bool {
	if s.link != nil && s.link.Congested() {
		return true
	}
	return (s.link == nil || s.unsent > 0) && s.out.Len() >= s.options.Window
}

// SetHighWater implements [session.Channel]. It does nothing, because the window serves as the high-water mark.
func (s *Socket) SetHighWater(int) {}

// SendSignal implements [session.Session].
func (s *Socket) SendSignal(text []byte) bool {
	if s.State != session.StateOpen || s.link == nil || s.is(linkInMessage) {
		return false
	}
	s.sendControl(text)
	return true
}

// sendControl sends a control message, which is neither counted nor replayed. text may alias the table's scratch
// buffer.
func (s *Socket) sendControl(text []byte) {
	w := s.Worker()
	w.Out = wsproto.AppendFrame(w.Out[:0], wsproto.OpText, text)
	s.link.SendFrames(w.Out)
	s.table.scratch = text[:0]
}
