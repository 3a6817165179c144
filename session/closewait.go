package session

// Sending reports whether the peer of t has yet to receive bytes that were written. The send timeout of t bounds how
// long that lasts without progress, so nobody above needs a timer for it.
func Sending(t Transport) bool {
	s, ok := t.(interface{ Sending() bool })
	return ok && s.Sending()
}

// closeTimedOut is called when the peer has not answered our Close frame within the close timeout. That time counts
// from when the peer has received the frame.
func (s *WebSocket) closeTimedOut() {
	sending := Sending(s.t)
	if sending || s.extra != nil && s.extra.closeWaits {
		s.more().closeWaits = sending
		s.t.SetTimeout(s.Worker().CloseTimeout)
		return
	}
	s.timedOut()
	s.t.CloseFast()
}
