package emulation

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// Close implements [session.Channel].
func (s *WebSocket) Close(code wsproto.Code, reason string) {
	if s.State != session.StateEnded {
		s.CloseWrite(code, reason)
		s.set(modeTakesLast, false)
		s.Resume()
	}
}

// Discards reports whether the client's messages are dropped.
func (s *WebSocket) Discards() bool {
	return s.State == session.StateEnded || s.State == session.StateClosing && !s.is(modeTakesLast)
}

// CloseWrite implements [session.Channel]. It sends CLOSE on the current downstream, or on the next one, and waits for
// the client's CLOSE (protocol.md §6.7). The protocol cannot carry a close code.
func (s *WebSocket) CloseWrite(wsproto.Code, string) bool {
	if s.State != session.StateOpen {
		return false
	}
	s.Ends(session.ByServer)
	if !s.sendClose() {
		return true
	}
	s.set(modeTakesLast, true)
	switch {
	case s.Conn != nil:
		s.reconnect()
	case s.poll != nil:
		s.w.Loop.Post(s.respondToPoll)
	default:
		s.awaitCloseResponse()
	}
	return true
}

// awaitCloseResponse starts the timeout for the client's CLOSE.
func (s *WebSocket) awaitCloseResponse() {
	s.Clock, s.LastWrite = new(session.CloseClock), s.w.Ticks()
	s.Clock.Start(s.w.Worker, s.closingPeer())
	s.after(s.Clock.Interval())
}

// isCloseOverdue reports whether the wait for the client's CLOSE has timed out, and reports the client's progress to
// the service as a side effect. While the gateway's CLOSE is still queued, the client instead has DetachTimeout to
// request the next downstream.
func (s *WebSocket) isCloseOverdue() bool {
	hasExpired := s.Clock.Check(s.w.Worker, s.closingPeer())
	if len(s.Queued()) == 0 {
		return hasExpired
	}
	if s.Lagged {
		s.LastWrite = s.w.Ticks()
	}
	return s.Since(s.LastWrite) >= s.w.DetachTimeout
}

// sendClose sends or queues CLOSE as the last frame. If the queue is full, it aborts the session and returns false.
func (s *WebSocket) sendClose() bool {
	s.Partial.Release()
	s.w.Out = wse.AppendClose(s.w.Out[:0])
	if !s.Put(s.w.Out) {
		s.Ends(session.BySlowness)
		s.Abort()
		return false
	}
	s.State = session.StateClosing
	return true
}

// closeFrameBytes is the size of CLOSE in a downstream.
const closeFrameBytes = 4

// peerClosed handles the client's CLOSE. It counts as a clean response to the gateway's CLOSE, unless messages that
// precede the gateway's CLOSE are still unsent.
func (s *WebSocket) peerClosed() {
	s.set(modePeerClosed, true)
	s.set(modeTakesLast, false)
	s.Clock = nil
	wasOpen, code := s.State == session.StateOpen, wsproto.CodeNoStatus
	if wasOpen {
		s.Ends(session.ByClient)
		if !s.sendClose() {
			return
		}
	} else if t := s.Unreceived(); len(s.Queued()) > closeFrameBytes || t != nil && t.Pending() > streaming.QueueHigh {
		// Messages are still unsent. The thresholds ignore smaller amounts, which may be only framing.
		code = wsproto.CodeAbnormal
	}
	s.finish(code)
	switch {
	case !wasOpen && len(s.Queued()) == 0:
		s.remove()
	case s.Connection() == nil:
		s.after(s.w.CloseTimeout)
	default:
		s.reconnect()
	}
}

// Abort implements [session.Channel]. As with a real connection, the service is notified asynchronously.
func (s *WebSocket) Abort() {
	if s.State != session.StateEnded {
		s.Ends(session.ByServer)
		s.State = session.StateEnded
		s.Disarm()
		s.w.Loop.Post(s.reset)
	}
}

// reset ends the session at once, because the client has violated the protocol or is gone. The downstream still ends
// normally, with CLOSE and RECONNECT (protocol.md §6.4).
func (s *WebSocket) reset() {
	if s.w.sockets[s.ID] != s {
		return
	}
	if u := s.up; u != nil {
		u.s, u.discards, s.up = nil, s.w.expired[s.ID], nil
		if s.is(modePaused) {
			u.resume()
		}
	}
	if s.Conn != nil || s.poll != nil {
		s.w.Out = wse.AppendClose(s.w.Out[:0])
		s.Put(s.w.Out)
		s.reconnect()
	}
	s.remove()
}

// remove deletes the session from the table, and frees its resources.
func (s *WebSocket) remove() {
	if s.w.sockets[s.ID] != s {
		return
	}
	delete(s.w.sockets, s.ID)
	s.Free()
	s.finish(wsproto.CodeAbnormal)
	s.w.Remove(s)
}

// finish tells the service that the session has ended, unless it has already been told.
func (s *WebSocket) finish(code wsproto.Code) {
	if !s.IsReported() {
		s.w.Over(s, code)
		s.Receiver.Closed(s, code, nil)
	}
}

func (s *WebSocket) closingPeer() *session.ClosingPeer {
	t := s.Unreceived()
	p := &session.ClosingPeer{
		Side: session.ClientSide, Channel: s, Transport: t, Pair: s.Receiver.Pair(), Sent: &s.Out, Received: s.In,
		IsPaused: s.isHeld() || t == nil && s.IsReceiving(), IsIgnored: s.Discards(),
	}
	if s.up != nil {
		held := s.up.dec.Held()
		p.Received.Bytes += uint64(held)
		p.IsInMessage = held > 0
	}
	return p
}
