package session

import (
	"math"

	"github.com/kzfast/kzfast/wsproto"
)

// Splice moves input from the socket fd to the other side of a proxied TCP stream inside the kernel. It returns the
// number of bytes, or 0 if it cannot. Each splice counts as one message in the statistics, as each read does.
func (s *Stream) Splice(fd int) int {
	r := s.recv.Pair()
	if r == nil || s.IsReported() || s.message != nil {
		return 0
	}
	to := r.Destination(s)
	if to == nil || to.message != nil || to.closing != nil || s.closing != nil {
		return 0
	}
	moved := Unthrottled(to.t).SpliceFrom(fd, math.MaxInt) // The throttle can be bypassed, as it limits only input.
	if moved > 0 {
		message := Shape{int64(moved), moved, wsproto.OpBinary}
		s.CountIn(message, 1)
		to.CountOut(message, 1)
		noteBulk(s, moved)
		to.sentAt = s.Worker().Ticks()
		to.tail.add(nil, to.t.HasEOF())
		r.ByteStream().CountSpliced(s, moved)
	}
	r.Forwarded(s)
	return moved
}
