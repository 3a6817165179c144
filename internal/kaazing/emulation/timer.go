package emulation

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// arm sets the session's timer: for the next heartbeat or ping while there is a downstream, and for the detach timeout
// while there is none.
func (s *WebSocket) arm() {
	switch {
	case s.State != session.StateOpen:
	case s.Connection() != nil:
		next := session.DurationOf(s.period) - s.Since(s.LastWrite)
		if half := s.Route().Options.Inactivity / 2; half > 0 && s.is(modePing) {
			next = min(next, half-s.Since(s.pingTick))
		}
		s.Connection().SetTimeout(max(next, time.Millisecond))
	default:
		s.after(s.w.DetachTimeout)
	}
}

// after sets the timer of a session without a downstream.
func (s *WebSocket) after(d time.Duration) { s.Await(s, s.is(modeServed), d) }

// Timeout implements [session.Handler].
func (s *WebSocket) Timeout() {
	switch {
	case s.State == session.StateEnded:
		return
	case s.Clock != nil && !s.isCloseOverdue():
		s.after(s.Clock.Interval())
		return
	case s.State == session.StateClosing || s.Conn == nil && s.poll == nil:
		if s.Clock != nil && len(s.Queued()) == 0 && !s.Out.IsEmpty() {
			s.w.expire(s.ID)
		}
		// If only the gateway's CLOSE is undelivered, nothing is lost by resetting the connection.
		if t := s.Unreceived(); t != nil && s.Clock != nil && s.Out.IsEmpty() {
			t.Abort()
		}
		s.Ends(session.ByIdling)
		s.reset()
		return
	case s.IsDelayed:
		s.WriteDelayed()
		s.flushed()
		return
	}
	s.sendHeartbeat()
	s.arm()
}

// SendHeartbeatEarlier makes the next heartbeat due earlier by pause, the time for which the process was suspended. The
// client's timeout kept running during that time.
func (s *WebSocket) SendHeartbeatEarlier(pause time.Duration) {
	if s.State == session.StateOpen && s.Clock == nil && !s.IsDelayed && s.Connection() != nil {
		s.LastWrite -= session.TicksOf(pause)
		s.arm()
	}
}

// isHeld reports whether the client's next frame may be waiting in an upload that is paused or throttled.
func (s *WebSocket) isHeld() bool { return s.is(modePaused) || s.up != nil && s.up.throttled }

// sendHeartbeat sends a ping or a heartbeat if one is due. It closes the session if the client has not responded to the
// previous ping.
func (s *WebSocket) sendHeartbeat() {
	half := s.Route().Options.Inactivity / 2
	switch {
	case half > 0 && s.is(modePing) && s.Since(s.pingTick) >= half-session.Tick:
		isReading := s.Conn != nil && (s.reading.Check(s.w.Worker, s.Conn) || s.IsReceiving())
		if s.is(modePinged) && !isReading && !s.isHeld() {
			s.Ends(session.ByIdling)
			s.set(modePeerClosed, true)
			s.sendClose()
			s.finish(wsproto.CodeAbnormal)
			s.reconnect()
			return
		}
		s.set(modePinged, true)
		s.pingTick = s.w.Ticks()
		s.w.Out = wse.AppendPing(s.w.Out[:0], s.enc)
		s.afterWrite(s.Put(s.w.Out))
	case s.Since(s.LastWrite) >= session.DurationOf(s.period)-session.Tick:
		s.w.Out = wse.AppendNOP(s.w.Out[:0])
		s.afterWrite(s.Put(s.w.Out))
	}
}
