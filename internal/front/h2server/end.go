package h2server

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// finish ends a stream whose response has been sent. The rest of the request is discarded (RFC 9113 §8.1).
func (s *Stream) finish() {
	if s.request == requestOpen {
		s.linger()
		return
	}
	s.end(nil)
}

// reset ends the stream with RST_STREAM.
func (s *Stream) reset(code http2.Code) {
	if s.hasEnded() {
		return
	}
	if !s.c.ended {
		s.c.sendReset(s.id, code)
	}
	s.end(s.closeErr)
}

// sendReset writes RST_STREAM. A whole window of DATA may be in flight, and must be discarded however late it arrives
// (RFC 9113 §5.1). To avoid per-stream state, DATA is discarded for every closed stream with an ID up to this one.
func (c *Conn) sendReset(stream uint32, code http2.Code) {
	c.lastReset = max(c.lastReset, stream)
	c.wrote(http2.AppendWord(c.buffer(), http2.ResetStream, stream, uint32(code)))
}

// end frees the stream's resources without sending a frame. The handler gets Closed(err) later.
func (s *Stream) end(err error) {
	if s.hasEnded() {
		return
	}
	if s.state == streamClosing {
		s.c.w.unfinished.Add(-1)
	}
	s.stopDeferring()
	s.state, s.closeErr = streamEnded, err
	s.timeoutAt, s.sendDeadline = time.Time{}, time.Time{}
	s.markSent()
	s.c.growth -= s.recvWindowSize - http2.FirstWindow
	s.c.queued -= s.out.len()
	s.held, s.trailerBlock = nil, nil
	s.out.drop()
	s.c.touch(s)
}

// markSent records that the response is over, so that the stream no longer counts against maxStreams.
func (s *Stream) markSent() {
	if s.response != responseSent {
		s.response = responseSent
		s.c.active--
	}
}

// notify delivers the stream's pending events to its handler. It runs after the call that caused them has returned.
func (s *Stream) notify() {
	if s.backlog == backlogDrained && !s.hasEnded() {
		s.backlog = backlogLow
		s.h.Drained()
	}
	s.deliverHeld()
	if s.state == streamEnded {
		s.state = streamReleased
		s.c.remove(s)
		if s.h != nil {
			s.h.Closed(s.closeErr)
		}
	}
}
