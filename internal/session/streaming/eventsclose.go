package streaming

import (
	"errors"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// closingPoll is how often a closing stream checks whether the client's host has acknowledged all data.
const closingPoll = 500 * time.Millisecond

// CloseWrite implements [session.Channel]. The protocol has no closing handshake, so the TCP acknowledgement of all
// events takes its place. The send timeout bounds the wait for that acknowledgement.
func (s *EventStream) CloseWrite(code wsproto.Code, _ string) bool {
	switch {
	case s.State != session.StateOpen:
		return false
	case s.Conn == nil || s.Receiver.Pair() == nil || s.Out.IsEmpty() || !s.Conn.Sending():
		s.Close(code, "")
	default:
		s.Ends(session.ByServer)
		s.State, s.closeCode, s.Lagged = session.StateClosing, code, false
		s.Conn.SetTimeout(session.Tick)
	}
	return true
}

func (s *EventStream) checkClosing() {
	s.Lagged = s.Conn.Sending()
	if !s.Lagged {
		s.Close(s.closeCode, "")
		return
	}
	s.Conn.SetTimeout(closingPoll)
	if pair := s.Receiver.Pair(); pair != nil && pair.IsAwaited(s) {
		pair.StillClosing(s)
	}
}

// Close implements [session.Channel]. The response ends with a retry field, which tells the client when to reconnect.
func (s *EventStream) Close(code wsproto.Code, _ string) { s.end(code, wsproto.CodeNormal) }

// Evict implements [session.Session]. If some events may not have reached the client, the service gets the close code
// 1001, because 1000 would suggest that they were delivered.
func (s *EventStream) Evict() {
	serviceCode := wsproto.CodeNormal
	if s.Conn != nil && !s.Out.IsEmpty() && s.Conn.Sending() {
		serviceCode = wsproto.CodeGoingAway
	}
	s.end(wsproto.CodeServiceRestart, serviceCode)
}

// end ends the response. code determines the client's reconnection delay, and the service gets serviceCode.
func (s *EventStream) end(code, serviceCode wsproto.Code) {
	if s.State == session.StateEnded {
		return
	}
	s.Ends(session.ByServer)
	s.State = session.StateEnded
	if len(s.Queued()) > 0 {
		s.MarkIncomplete()
	}
	if t := s.Conn; t != nil {
		s.w.Out = sse.AppendRetry(s.w.Out[:0], retryAfter(code))
		t.Write(s.w.Out)
		if s.EndResponse(); s.Out.IsEmpty() { // no events were sent, so do not make a shutdown wait for the client
			t.CloseFast()
		}
	}
	s.w.Loop.Post(func() { s.remove(wsproto.CodeNormal, serviceCode) })
}

// Abort implements [session.Channel]. As with a real connection, the service is notified asynchronously.
func (s *EventStream) Abort() {
	if s.State == session.StateEnded {
		return
	}
	s.Ends(session.ByServer)
	s.State = session.StateEnded
	s.Disarm()
	if t := s.Conn; t != nil {
		s.Conn = nil
		t.SetHandler(session.Ignore{})
		t.Abort()
	}
	s.w.Loop.Post(func() { s.remove(wsproto.CodeAbnormal, wsproto.CodeAbnormal) })
}

// EOF implements [session.Handler]. The client has disconnected, and may reconnect.
func (s *EventStream) EOF() {
	hasFailed := s.State == session.StateClosing && s.Conn.Sending()
	s.EndResponse()
	s.onResponseLost(hasFailed)
}

// Closed implements [session.Handler]. Over HTTP/2 a client leaves by resetting its stream, so not every error is a
// failure.
func (s *EventStream) Closed(err error) {
	s.lose()
	_, isSocketError := errors.AsType[syscall.Errno](err)
	s.onResponseLost(isSocketError || s.wasOver || s.State == session.StateClosing && s.Lagged)
}

// onResponseLost waits for the client to reconnect, or ends the stream if the client will not.
func (s *EventStream) onResponseLost(hasFailed bool) {
	if s.source || s.State == session.StateClosing {
		s.clientLeft(hasFailed)
		return
	}
	s.Await(s, false, detachTimeout)
}

// clientLeft ends the stream after its client has disconnected. A client has no other way to close a stream, so the
// service sees a normal close unless a failure may have lost events.
func (s *EventStream) clientLeft(hasFailed bool) {
	s.Ends(session.ByClient)
	code := wsproto.CodeNormal
	if hasFailed && !s.Out.IsEmpty() {
		code = wsproto.CodeAbnormal
	}
	s.remove(wsproto.CodeAbnormal, code)
}

// remove deletes the stream from the table. code goes into the statistics, and the service gets serviceCode.
func (s *EventStream) remove(code, serviceCode wsproto.Code) {
	if s.w.streams[s.ID] != s {
		return
	}
	delete(s.w.streams, s.ID)
	s.Free()
	s.w.Over(s, code)
	s.w.Remove(s)
	s.Receiver.Closed(s, serviceCode, nil)
}
