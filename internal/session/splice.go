package session

import (
	"math"

	"github.com/kzfast/kzfast/wsproto"
)

// A Forwarder is a [Receiver] that may pass the bytes of one channel on to another without looking at them.
type Forwarder interface {
	// Destination returns the stream that gets the next bytes of from, or nil if Frame has to see them.
	Destination(from *Stream) *Stream
	// Forwarded is called in place of Frame. The destination may be Over now.
	Forwarded(from *Stream)
	// ForwardsUnread reports whether the payload of the next frame of from goes to [Forward] and nowhere else. The frame
	// may then keep the client's mask, which Forward exchanges for ours in one pass over the payload instead of two.
	ForwardsUnread(from Channel) bool
}

// Splice implements engine.Splicer. What is moved at once counts as one message, as a read does.
func (s *Stream) Splice(fd int) int {
	r, ok := s.recv.(Forwarder)
	if !ok || s.told || s.message != nil {
		return 0
	}
	to := r.Destination(s)
	if to == nil || to.message != nil {
		return 0
	}
	moved := Unthrottled(to.t).SpliceFrom(fd, math.MaxInt) // a throttle limits only what its client sends
	if moved > 0 {
		message := shape{int64(moved), moved, wsproto.OpBinary}
		s.countIn(message, 1)
		to.countOut(message, 1)
	}
	r.Forwarded(s)
	return moved
}
