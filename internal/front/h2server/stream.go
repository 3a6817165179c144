package h2server

import (
	"errors"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// A Stream is one request and its response. It implements [session.Transport] for a handler that reads
// and writes HTTP/1.1. The request says `Connection: close`, so the handler closes the stream once it has responded.
type Stream struct {
	transport.Defaults // The socket is shared, and is read even while the stream is paused.

	c      *Conn
	h      session.Handler
	id     uint32
	isHead bool // The method is HEAD, so the response has no body whatever its headers say.
	isGRPC bool // The request is a gRPC call on a port with [Options.GRPC].

	lacksPort bool // The gRPC call's :authority has no port.

	state    streamState
	request  requestState
	response responseState
	backlog  backlogState

	isScheduled bool // The stream is in Conn.waiting, the queue of streams with data to send.
	isTouched   bool // The stream is in Conn.touched, and its handler is about to be notified.
	isInBody    bool // The handler's Data is running with a part of the request body.

	// deferredHead is the length of the head at the front of held while the request waits for the pacer, and otherwise 0.
	// Such a stream is paused, and has no handler yet.
	deferredHead int32

	// timeoutAt is when the handler's timer fires. It is zero if the timer is not set.
	timeoutAt time.Time
	// sendDeadline is when the send timeout expires. It is zero while nothing is queued.
	sendDeadline time.Time
	probe        sendProbe
	// confirmingProbe is the number of the first PING after the latest DATA frame, or 0 if that frame is known to have
	// arrived.
	confirmingProbe uint32
	// closeErr is the error to pass to the handler's Closed.
	closeErr error

	// held is the part of the request body that has not been delivered to the handler yet.
	held []byte
	// heldCost is the number of bytes of the receive window that held has used, padding included.
	heldCost int
	// recvWindow is the number of bytes that the client may still send.
	recvWindow int
	// recvWindowSize is the size of the receive window when it is fully open. It grows while the handler keeps up.
	recvWindowSize int
	// consumed is the number of bytes delivered to the handler that no WINDOW_UPDATE has credited back yet.
	consumed int
	// bodyLeft is the number of request body bytes still expected according to content-length. It is -1 for a body of
	// unknown length, which the handler receives chunked.
	bodyLeft int64
	// chunks counts the HTTP/1.1 chunks of the request body produced so far.
	chunks int64

	// partialHead collects a response head that the handler writes in several pieces.
	partialHead []byte
	// body finds the end of the response body in what the handler writes, and removes its chunk framing.
	body http1.Body
	// chunkTail collects what follows the latest data of a chunked response, since that may turn out to hold trailers.
	chunkTail []byte
	// trailerBlock is the header block that ends the response. It is nil for a response without trailers.
	trailerBlock []byte
	// out is the part of the response body that waits for flow control or for its turn.
	out queue
	// sendWindow is the number of bytes that the client accepts. A SETTINGS frame can make it negative.
	sendWindow int64
	// highWater is the handler's own high-water mark, or zero; see highWaterMark.
	highWater int
	// limit is the length of out above which the stream is reset. Zero means defaultLimit.
	limit int
}

var (
	errReset = errors.New("the client has reset the stream")
	errSlow  = errors.New("the client takes too little of a stream")
)

const (
	// These default queue limits equal those of a TCP connection in package engine, so that HTTP/1.1 and HTTP/2 behave
	// alike.
	defaultHighWater = 64 << 10
	defaultLimit     = 16 << 20
)

// Under returns the transport of the connection that carries the stream.
func (s *Stream) Under() session.Transport { return s.c.t }

// LinesOf returns the already parsed header lines of p, if p is the request head that is being passed to the handler.
// Otherwise the result is empty, and the caller must parse p itself.
func (s *Stream) LinesOf(p []byte) []http1.Line { return s.c.w.request.LinesOf(p) }

// Write implements [session.Transport]. p is part of an HTTP/1.1 response.
func (s *Stream) Write(p []byte) {
	if s.isOpen() {
		s.writeResponse(p)
	}
}

// Send implements [session.Transport]. It is the same as Write.
func (s *Stream) Send(p []byte) { s.Write(p) }

// Lend implements [session.Transport]. It is the same as Write.
func (s *Stream) Lend(p []byte) { s.Write(p) }

// Pending implements [session.Transport].
func (s *Stream) Pending() int { return s.out.len() }

// Congested implements [session.Transport].
func (s *Stream) Congested() bool { return s.backlog == backlogOver }

// SetHighWater implements [session.Transport].
func (s *Stream) SetHighWater(n int) { s.highWater = n }

// SetLimit implements [session.Transport].
func (s *Stream) SetLimit(n int) { s.limit = n }

// Pause implements [session.Transport].
func (s *Stream) Pause() {
	if s.state == streamOpen {
		s.state = streamPaused
	}
}

// Resume implements [session.Transport].
func (s *Stream) Resume() {
	if s.state == streamPaused {
		s.state = streamOpen
		s.c.touch(s)
	}
}

// Close implements [session.Transport].
func (s *Stream) Close() {
	s.endInterruptedCall()
	if !s.isOpen() {
		return
	}
	s.Resume()
	s.state = streamClosing
	s.c.w.unfinished.Add(1)
	s.CloseWrite()
	switch s.response {
	case responseAwaited, responseStreaming:
		s.reset(http2.InternalError)
	case responseWritten:
		s.timeoutAt = time.Time{}
	case responseSent:
		s.finish()
	}
}

// CloseWrite ends a response that has no Content-Length and is not chunked. The request body is still delivered.
func (s *Stream) CloseWrite() bool {
	if s.response == responseStreaming && s.body.Endless() {
		s.sendBody(nil, true)
	}
	return true
}

// CloseFast implements [session.Transport]. It is the same as Close.
func (s *Stream) CloseFast() { s.Close() }

// Abort implements [session.Transport].
func (s *Stream) Abort() {
	switch {
	case s.response == responseSent:
		s.finish()
	case s.isGRPC && s.isOpen():
		s.Close()
	default:
		s.reset(http2.InternalError)
	}
}

// SetTimeout implements [session.Transport].
func (s *Stream) SetTimeout(d time.Duration) {
	switch {
	case !s.isOpen():
	case d <= 0:
		s.timeoutAt = time.Time{}
	default:
		s.timeoutAt = s.c.after(d)
		s.c.wake(s.timeoutAt)
	}
}

// Backlog implements [session.Transport]. The progress mark is that of the whole connection, since delivery is not
// known per stream.
func (s *Stream) Backlog() (mark int64, isBehind bool) {
	mark, isBehind = s.c.t.Backlog()
	return mark, isBehind || s.Pending() > 0
}

// isInSocket reports whether the last bytes of s are still in the socket's send queue. Once another stream has written
// after them that is unknown, and it reports false: a busy connection must not keep a stalled stream alive.
func (s *Stream) isInSocket() bool {
	return s.c.lastWriter == s.id && s.c.t.Sending()
}

// SetHandler implements [session.Transport].
func (s *Stream) SetHandler(h session.Handler) { s.h = h }

// LocalAddr implements [session.Transport]. The address is cached per connection, since getting it takes a system call.
func (s *Stream) LocalAddr() netip.AddrPort {
	if !s.c.local.IsValid() {
		s.c.local = s.c.t.LocalAddr()
	}
	return s.c.local
}

// RemoteAddr implements [session.Transport].
func (s *Stream) RemoteAddr() netip.AddrPort { return s.c.remote }

// Peer implements [session.Transport].
func (s *Stream) Peer() transport.Peer {
	p := s.c.t.Peer()
	p.Source, p.Addr, p.Via, p.Trusted = transport.HTTP2, s.c.remote, s.c.t, false
	return p
}
