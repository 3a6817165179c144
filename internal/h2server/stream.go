package h2server

import (
	"errors"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
)

// A Stream is one request and its answer. It implements [session.Transport] for a handler that reads
// and writes HTTP/1.1. The request says `Connection: close`: a handler that has answered closes.
type Stream struct {
	c      *Conn
	h      session.Handler
	number uint32
	due    time.Time // of the timer; zero: it is not set
	giveUp time.Time // when the send timeout expires; zero: nothing is queued
	cause  error     // for Closed

	// The request.
	in    []byte // content that waits for the handler
	owed  int    // what it took of the window
	room  int    // bytes of content that the client may send
	spent int    // of it, which the client has not been given back
	size  int    // of the whole window
	left  int64  // bytes of content to come; -1: nobody knows

	// The answer.
	head   []byte     // of it, as far as it has come
	body   http1.Body // the rest of it
	ending []byte     // how chunked content ends, as far as it has come
	out    queue      // content that waits for the client
	tail   []byte     // header block of trailers behind out
	window int64      // bytes of content that the client takes
	high   int        // see SetHighWater
	limit  int        // see SetLimit

	toHead   bool // the request is one for HEAD
	complete bool // all of the request has come
	chunked  bool // a chunk of it has been delivered
	paused   bool // its handler has
	headed   bool // the head of the answer is out
	endless  bool // the answer ends when the handler closes
	answered bool // all of the answer has been written by the handler,
	sent     bool // and sent to the client
	waits    bool // in Conn.waiting
	over     bool // see Over
	drained  bool // the handler has to be told so
	closing  bool // the handler writes nothing more
	dead     bool // the stream has ended for both sides
	touched  bool // in Conn.touched
	told     bool // the handler has got Closed
}

var (
	errReset = errors.New("the client has reset the stream")
	errSlow  = errors.New("the client takes too little of a stream")
)

const (
	highWater  = 64 << 10
	mostQueued = 16 << 20
)

// Under is the connection of the stream.
func (s *Stream) Under() session.Transport { return s.c.t }

// Write implements [session.Transport]. p is part of an HTTP/1.1 response.
func (s *Stream) Write(p []byte) {
	if !s.closing && !s.dead {
		s.answer(p)
	}
}

// Send is Write.
func (s *Stream) Send(p []byte) { s.Write(p) }

// Lend is Write.
func (s *Stream) Lend(p []byte) { s.Write(p) }

// Pending implements [session.Transport].
func (s *Stream) Pending() int { return s.out.len() }

// Over implements [session.Transport].
func (s *Stream) Over() bool { return s.over }

// SetHighWater implements [session.Transport].
func (s *Stream) SetHighWater(n int) { s.high = n }

// SetLimit implements [session.Transport].
func (s *Stream) SetLimit(n int) { s.limit = n }

// Pause implements [session.Transport].
func (s *Stream) Pause() { s.paused = !s.closing }

// Resume implements [session.Transport].
func (s *Stream) Resume() {
	if s.paused {
		s.paused = false
		s.c.touch(s)
	}
}

// Close implements [session.Transport].
func (s *Stream) Close() {
	if s.closing || s.dead {
		return
	}
	s.Resume()
	s.closing = true
	s.c.w.unfinished.Add(1)
	s.CloseWrite()
	switch {
	case !s.answered:
		s.reset(http2.InternalError)
	case s.sent:
		s.finish()
	default:
		s.due = time.Time{}
	}
}

// CloseWrite ends a response that has neither a length nor chunks. The request body is still delivered.
func (s *Stream) CloseWrite() {
	if s.endless && !s.answered {
		s.write(nil, true)
	}
}

// CloseFast is Close.
func (s *Stream) CloseFast() { s.Close() }

// Abort implements [session.Transport].
func (s *Stream) Abort() {
	if s.sent {
		s.finish()
		return
	}
	s.reset(http2.InternalError)
}

// SetTimeout implements [session.Transport].
func (s *Stream) SetTimeout(d time.Duration) {
	switch {
	case s.closing, s.dead:
	case d <= 0:
		s.due = time.Time{}
	default:
		s.wake(d)
	}
}

func (s *Stream) wake(d time.Duration) {
	s.due = s.c.after(d)
	s.c.wake(s.due)
}

// Sending reports whether the client has yet to receive bytes that were written.
func (s *Stream) Sending() bool { return !s.dead && (s.out.len() > 0 || s.isInSocket()) }

// isInSocket reports whether the last bytes of s have yet to reach the client. Once another stream has written behind
// them that is unknown, and a busy connection must not keep a stalled stream alive.
func (s *Stream) isInSocket() bool {
	return s.c.lastWriter == s.number && session.Sending(s.c.t)
}

// restartSendTimeout gives the client the whole send timeout to take more of what is queued.
func (s *Stream) restartSendTimeout() {
	s.giveUp = time.Time{}
	if d := s.c.options.SendTimeout; d > 0 && s.out.len() > 0 {
		s.giveUp = s.c.after(d)
		s.c.wake(s.giveUp)
	}
}

// sendTimedOut resets a stream whose client keeps its window shut. While the socket is the bottleneck, the socket's own
// send timeout decides.
func (s *Stream) sendTimedOut() {
	if s.window > 0 && s.c.t.Over() || s.isInSocket() {
		s.restartSendTimeout()
		return
	}
	if report := s.c.options.OnSendTimeout; report != nil {
		report(s.c.t)
	}
	s.cause = errSlow
	s.reset(http2.Cancel)
}

// SetHandler implements [session.Transport].
func (s *Stream) SetHandler(h session.Handler) { s.h = h }

// RemoteAddr implements [session.Transport].
func (s *Stream) RemoteAddr() netip.AddrPort { return s.c.remote }

// finish ends a stream whose answer is out. What else its client sends is of no use (RFC 9113 §8.1).
func (s *Stream) finish() {
	if !s.complete {
		s.reset(http2.NoError)
		return
	}
	s.lose(nil)
}

// reset tells the client that the stream ends.
func (s *Stream) reset(code http2.Code) {
	if s.dead {
		return
	}
	if !s.c.ended {
		s.c.wrote(http2.AppendWord(s.c.buffer(), http2.ResetStream, s.number, uint32(code)))
	}
	s.lose(s.cause)
}

// lose ends the stream, as the client knows. The handler is told later.
func (s *Stream) lose(err error) {
	if s.dead {
		return
	}
	if s.closing {
		s.c.w.unfinished.Add(-1)
	}
	s.dead, s.cause, s.due, s.giveUp = true, err, time.Time{}, time.Time{}
	s.leave()
	s.c.growth -= s.size - http2.FirstWindow
	s.c.queued -= s.out.len()
	s.in, s.tail = nil, nil
	s.out.drop()
	s.c.touch(s)
}

// leave makes room for another stream of the client.
func (s *Stream) leave() {
	if !s.sent {
		s.sent = true
		s.c.active--
	}
}

// settle tells the handler what it is owed.
func (s *Stream) settle() {
	if s.drained && !s.dead {
		s.drained = false
		s.h.Drained()
	}
	s.goOn()
	if s.dead && !s.told {
		s.told = true
		s.c.remove(s)
		if s.h != nil {
			s.h.Closed(s.cause)
		}
	}
}
