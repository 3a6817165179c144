package session

import (
	"errors"

	"github.com/kzfast/kzfast/wsproto"
)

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

// maxDiscarded is the number of bytes that a peer may send after its WebSocket has ended: what was under way.
const maxDiscarded = 4 << 20

var errDiscarded = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too much input after the end of the WebSocket")}

// Discarded is told by the transport of input after the end, and reports whether the lingering close goes on. A peer
// whose message was too big may finish sending it, so that it gets to read the close code.
func (s *WebSocket) Discarded(n int) bool {
	x := s.more()
	x.discarded += n
	if x.tooBig || x.discarded <= maxDiscarded {
		return true
	}
	if w := s.Worker(); w.CutOff != nil && !s.dials() {
		w.CutOff(Cutoff{Route: s.Route(), Carrier: WebSockets, Client: s.RemoteAddr(), Why: ByLimit, Cause: errDiscarded})
	}
	return false
}
