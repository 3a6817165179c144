package h2server

// A stream has four states that change independently: the handler's side, the two directions, and the queue. In the
// terms of RFC 9113 §5.1 it is half-closed (remote) at requestComplete, and half-closed (local) at responseSent.

// A streamState is the state of a stream as its handler sees it.
//
//	streamOpen ⇄ streamPaused
//	     │ Close
//	streamClosing ──▶ streamEnded ──▶ streamReleased
//
// A reset, or the end of the connection, leads to streamEnded from any earlier state.
type streamState uint8

const (
	streamOpen     streamState = iota // The handler gets the request body as it arrives.
	streamPaused                      // The request body is buffered, and the receive window is not reopened.
	streamClosing                     // The handler has closed the stream, but part of the response is still queued.
	streamEnded                       // No more frames pass. Closed is deferred so the handler is not reentered.
	streamReleased                    // The handler has received Closed, and the connection has dropped the stream.
)

// A requestState says whether the client may send more of its request.
type requestState uint8

const (
	requestOpen     requestState = iota // More may come, so ending the stream takes RST_STREAM (RFC 9113 §8.1).
	requestComplete                     // END_STREAM has arrived, so further DATA or HEADERS are a stream error.
)

// A responseState is the progress of a response. It only moves forward.
type responseState uint8

const (
	responseAwaited   responseState = iota // The handler has written no final head yet; interim ones do not count.
	responseStreaming                      // The head is sent, and the handler is writing the body.
	responseWritten                        // The handler has written the whole response, but its end is still queued.
	responseSent                           // END_STREAM or a reset was sent; it no longer counts against maxStreams.
)

// A backlogState is the back-pressure that the queue of a stream puts on its handler.
type backlogState uint8

const (
	backlogLow     backlogState = iota // The handler may write.
	backlogOver                        // The queue has passed the high-water mark, and has yet to fall to half of it.
	backlogDrained                     // The queue has fallen to half the mark, and the handler's Drained is due.
)

// hasEnded reports whether the stream has ended for both sides.
func (s *Stream) hasEnded() bool { return s.state >= streamEnded }

// isOpen reports whether the handler may still write and receive input, that is, the stream is neither closed nor
// ended.
func (s *Stream) isOpen() bool { return s.state < streamClosing }
