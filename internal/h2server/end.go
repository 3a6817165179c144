package h2server

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// finish ends a stream whose response is sent. The rest of its request is of no use (RFC 9113 §8.1).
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

// sendReset writes RST_STREAM. A whole window of DATA may be on its way, and has to be discarded however long it takes
// (RFC 9113 §5.1). That is done for all closed streams up to this one, which needs no memory for each.
func (c *Conn) sendReset(stream uint32, code http2.Code) {
	c.lastReset = max(c.lastReset, stream)
	c.wrote(http2.AppendWord(c.buffer(), http2.ResetStream, stream, uint32(code)))
}

// end frees what the stream holds, without a frame to the client. The handler gets Closed(err) later.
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

// markSent makes room for another stream of the client.
func (s *Stream) markSent() {
	if s.response != responseSent {
		s.response = responseSent
		s.c.active--
	}
}

// notify gives the handler the events that it is owed, once the call that caused them has returned.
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
