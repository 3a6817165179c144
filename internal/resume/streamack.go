package resume

import (
	"math"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A client that counts bytes may acknowledge them in requests of their own. A full window then pauses the backend, so no
// silent connection outruns it. That begins with the first acknowledgement, which proves that they get through.

// ackHeader tells a client the bytes between two acknowledgements.
const ackHeader = "Kz-Ack"

// wholeBody is the position of a client that has seen the end of the response.
const wholeBody = math.MaxUint64

// ackPoll is how often a paused stream checks whether it should still wait for an acknowledgement.
const ackPoll = time.Second

func (s *Stream) ackStep() int { return s.options.Window / 4 }

func (s *Stream) offerAcks(fields []http1.Field) []http1.Field {
	return withExposed(fields, ackHeader, strconv.AppendInt(nil, int64(s.ackStep()), 10))
}

// Acknowledge applies a request that has passed [Table.AuthorizeAck], and reports whether its secret and position are valid.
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

// isWorthDropping reports whether an acknowledgement has come far enough to pay for a pass over the history: to its end, or
// into another quarter of a step. Otherwise a client could have that pass made for every byte.
func (s *Stream) isWorthDropping(position uint64) bool {
	quarter := uint64(max(s.ackStep()/4, 1))
	return position == s.end || position/quarter > (s.end-uint64(s.unacked))/quarter
}

func (s *Stream) noteReceived(position uint64) {
	s.unacked = uint32(min(uint64(s.unacked), s.end-position))
}

// dropReceived frees the writes before position, if the client acknowledges.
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

// getsAcks reports whether acknowledgements can be relied on. They may not reach a member that is leaving, or a
// service that has been removed.
func (s *Stream) getsAcks() bool {
	if !s.is(acknowledges) {
		return false
	}
	route := s.Route().Latest()
	_, isRemoved := route.Retired()
	return !isRemoved && !route.Leaving.Load()
}

// awaitsAck reports whether the backend has to pause. It leaves a step of the window for the read that fills it.
func (s *Stream) awaitsAck() bool {
	return s.history.Len() >= s.options.Window-s.ackStep() && s.expectsAck()
}

// watchPause makes sure that a pause ends even without an acknowledgement.
func (s *Stream) watchPause() {
	if !s.is(pauseWatched) && s.awaitsAck() {
		s.flags |= pauseWatched
		s.pollPause(max(s.options.Grace, noticeTime))
	}
}

// pollPause stops relying on acknowledgements if none arrives in the time left. The client of a silent connection would
// have returned by then, so something on the way must be rejecting them.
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

// resumeSource lets the site write again, if there is room.
func (s *Stream) resumeSource() {
	switch {
	case s.State != session.StateOpen || s.source == nil:
	case s.isOver():
		s.watchPause()
	default:
		s.source.Drained()
	}
}
