// Package session is what a service sees of its clients: conversations, whatever
// carries them.
//
//	client ◀─▶ Transport ◀─▶ WebSocket | Stream ◀─▶ Receiver (echo, proxy, broadcast)
//
// It speaks RFC 6455 on both sides ([Worker.Accept], [Dialing.Dial]), lists the
// conversations of a loop, and encodes what goes to many of them once ([Shared]).
// Back ends may also be reached by HTTP requests ([Emulated]).
// Package front has two more kinds of [Channel], for clients that cannot hold a
// WebSocket.
//
// A conversation and everything that is reached from it belongs to one event
// loop: all methods of this package run on that loop unless their comment says
// "safe for any goroutine".
//
// Received bytes are borrowed from the loop until the call returns; a service
// copies what it keeps. Bytes given to a send method may be reused as soon as
// it returns.
//
// # Closing
//
// Each direction of a WebSocket is one ordered stream that ends with its Close
// frame, and the other direction flows meanwhile:
//
//	         CloseWrite, Close           the frame under way ends
//	  ┌─────────────────────────▶ due ─────────────────────────▶ closing
//	  │                            ▲                                │
//	open        AnswerClose, Close │               the peer's Close │
//	  │                            │                                ▼
//	  └─────────────────────▶ awaits answer                       ended
//	    the peer's Close, if a [Forwarder] takes it
//
// Without a forwarder the peer's Close frame is echoed at once. From due on, a
// [CloseClock] runs. After CloseWrite the peer's messages are still delivered,
// and after Close they are discarded. A lost connection, a fault of the peer or
// the clock ends the conversation from any state.
//
// # How long a peer has for its answer
//
// A close waits only for something that is undelivered. Every kind of WebSocket,
// also those of packages front and resume, leaves that to a [CloseClock]. A peer has
// the close timeout, plus the [Workload] that it may have left of what it was sent.
// That time starts anew while its host is still receiving, while we do not read from
// it, during a long message of its own, and with each reply. Whatever else it sends
// gains it nothing, unless it is a client whose upload is being delivered. A peer that
// was sent no message has nothing to confirm, so neither the other end nor a shutdown
// waits for its timeout.
//
// The package opens no socket and starts no goroutine: those are the [Loop]'s.
package session
