package h2server

// A stream has four states that change independently: the handler's side, the two directions, and the queue. In the terms of
// RFC 9113 §5.1 it is half-closed (remote) at requestComplete, and half-closed (local) at responseSent.

// A streamState says how a stream stands with its handler.
//
//	streamOpen ⇄ streamPaused
//	     │ Close
//	streamClosing ──▶ streamEnded ──▶ streamReleased
//
// A reset, or the end of the connection, leads to streamEnded from any earlier state.
type streamState uint8

const (
	streamOpen     streamState = iota // The handler gets the request body as it arrives.
	streamPaused                      // The request body is held, and the receive window stays as it is.
	streamClosing                     // The handler has closed the stream, whose response waits for the client.
	streamEnded                       // No frame passes any more. Closed is delayed, so that no call reenters the handler.
	streamReleased                    // The handler has got Closed, and the connection has forgotten the stream.
)

// A requestState says whether the client may send more of its request.
type requestState uint8

const (
	requestOpen     requestState = iota // More may come, so ending the stream takes RST_STREAM (RFC 9113 §8.1).
	requestComplete                     // END_STREAM has come, and any further DATA or HEADERS frame is a stream error.
)

// A responseState says how far the response has come. It only moves forward.
type responseState uint8

const (
	responseAwaited   responseState = iota // The handler has written no final head yet; interim ones do not count.
	responseStreaming                      // The head is sent, and the handler is writing the body.
	responseWritten                        // The handler has written everything, and the end waits in the queue.
	responseSent                           // END_STREAM or a reset has left, so the stream no longer counts against maxStreams.
)

// A backlogState is the back-pressure that the queue of a stream puts on its handler.
type backlogState uint8

const (
	backlogLow     backlogState = iota // The handler may write.
	backlogOver                        // The queue has passed the high-water mark, and has yet to fall to half of it.
	backlogDrained                     // The queue has fallen that far, and the handler is owed Drained.
)

// hasEnded reports whether the stream has ended for both sides.
func (s *Stream) hasEnded() bool { return s.state >= streamEnded }

// isOpen reports whether the handler may still write and be given input: it has not closed the stream, nor has the stream ended.
func (s *Stream) isOpen() bool { return s.state < streamClosing }
