package resume

import (
	"math"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A client that counts bytes may acknowledge them in separate requests. A full window then pauses the backend, so that
// a dead connection cannot lose more than the window holds. This starts with the first acknowledgement, which proves
// that acknowledgements reach the gateway.

// ackHeader is the response header that tells a client after how many bytes to send each acknowledgement.
const ackHeader = "Kz-Ack"

// wholeBody is the position of a client that has seen the end of the response.
const wholeBody = math.MaxUint64

// ackPoll is how often a paused stream checks whether it should still wait for an acknowledgement.
const ackPoll = time.Second

func (s *Stream) ackStep() int { return s.options.Window / 4 }

func (s *Stream) offerAcks(fields []http1.Field) []http1.Field {
	return withExposed(fields, ackHeader, strconv.AppendInt(nil, int64(s.ackStep()), 10))
}

// Acknowledge applies an acknowledgement that has passed [Table.AuthorizeAck], and reports whether its secret and
// position are valid.
func (t *Table) Acknowledge(r *Request) bool {
	s := t.streams[r.ID.Key]
	switch {
	case s == nil || s.unit != inBytes || !r.secret.equal(&s.secret):
		return false
	case r.position == wholeBody && s.isWaiting(lingering):
		s.discard(session.ByClient)
		return true
	case r.position > s.end:
		return false
	}
	s.flags |= acknowledges
	if s.isWorthDropping(r.position) {
		s.dropReceived(r.position)
	} else {
		s.noteReceived(r.position)
	}
	s.resumeSource()
	return true
}

// isWorthDropping reports whether an acknowledgement of position justifies the cost of trimming the history. It must
// reach the end of the data, or the next quarter of an ackStep. Otherwise a client could force a scan of the history
// for every byte.
func (s *Stream) isWorthDropping(position uint64) bool {
	quarter := uint64(max(s.ackStep()/4, 1))
	return position == s.end || position/quarter > (s.end-uint64(s.unacked))/quarter
}

func (s *Stream) noteReceived(position uint64) {
	s.unacked = uint32(min(uint64(s.unacked), s.end-position))
}

// dropReceived frees the history before position, if the client sends acknowledgements.
func (s *Stream) dropReceived(position uint64) {
	if !s.is(acknowledges) {
		return
	}
	s.noteReceived(position)
	s.history.KeepLast(s.end - position)
	s.charge(s.history.Cap() + s.overhead())
}

func (s *Stream) overhead() int {
	if s.isWaiting(lingering) {
		return lingerCost
	}
	return 0
}

// expectsAck reports whether the client owes an acknowledgement.
func (s *Stream) expectsAck() bool { return int(s.unacked) >= s.ackStep() && s.getsAcks() }

// getsAcks reports whether the stream can rely on the client's acknowledgements. It cannot while this member is
// draining or after the service was removed, because they may no longer arrive.
func (s *Stream) getsAcks() bool {
	if !s.is(acknowledges) {
		return false
	}
	_, isRemoved := s.Route().Latest().Retired()
	return !isRemoved && !s.Worker().DrainBegun.Load()
}

// awaitsAck reports whether the backend has to pause until an acknowledgement arrives. It pauses one ackStep before the
// window is full, to leave room for the last read.
func (s *Stream) awaitsAck() bool {
	return s.history.Len() >= s.options.Window-s.ackStep() && s.expectsAck()
}

// watchPause starts a timer if the backend is paused for an acknowledgement, so that the pause ends even if none
// arrives.
func (s *Stream) watchPause() {
	if !s.is(pauseWatched) && s.awaitsAck() {
		s.flags |= pauseWatched
		s.pollPause(max(s.options.Grace, noticeTime))
	}
}

// pollPause stops relying on acknowledgements if none arrives within the duration left. A client with a dead connection
// would have resumed by then, so a proxy must be blocking the acknowledgements.
func (s *Stream) pollPause(left time.Duration) {
	end, unacked := s.end, s.unacked
	s.Worker().Loop.After(ackPoll, func() {
		if s.awaitsAck() && s.end == end && s.unacked == unacked {
			if left > ackPoll {
				s.pollPause(left - ackPoll)
				return
			}
			s.flags &^= acknowledges
		}
		s.flags &^= pauseWatched
		s.resumeSource()
	})
}

// resumeSource lets the HTTP handler write again, if there is room.
func (s *Stream) resumeSource() {
	switch {
	case s.State != session.StateOpen || s.source == nil:
	case s.isOver():
		s.watchPause()
	default:
		s.source.Drained()
	}
}
