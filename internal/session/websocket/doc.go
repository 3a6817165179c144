// Package websocket speaks RFC 6455 on an event loop, with a client ([Accept]) or a backend ([Dial]). A [Conn] is a
// [session.Channel], or the current connection (link) of a resumable session.
//
// # Closing
//
// Each direction of a WebSocket is one ordered stream that ends with its Close
// frame, and the other direction flows meanwhile:
//
//	         CloseWrite, Close           the current frame ends
//	  ┌─────────────────────────▶ due ─────────────────────────▶ closing
//	  │                            ▲                                │
//	open            Confirm, Close │               the peer's Close │
//	  │                            │                                ▼
//	  └─────────────────────▶ awaits answer                       ended
//	    the peer's Close, if a forwarder takes it
//
// Without a forwarder, the peer's Close frame is echoed at once. A [session.CloseClock] starts in the state "due".
// After CloseWrite the peer's messages are still delivered, and after Close they are discarded. A lost connection, a
// protocol error by the peer or the close timeout ends the session from any state.
package websocket
