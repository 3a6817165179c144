// Package websocket speaks RFC 6455 on an event loop, with a client ([Accept]) or a backend ([Dial]). A [Conn] is a
// [session.Channel], or the link that carries a resumable session for a while.
//
// # Closing
//
// Each direction of a WebSocket is one ordered stream that ends with its Close
// frame, and the other direction flows meanwhile:
//
//	         CloseWrite, Close           the frame under way ends
//	  ┌─────────────────────────▶ due ─────────────────────────▶ closing
//	  │                            ▲                                │
//	open            Confirm, Close │               the peer's Close │
//	  │                            │                                ▼
//	  └─────────────────────▶ awaits answer                       ended
//	    the peer's Close, if a forwarder takes it
//
// Without a forwarder the peer's Close frame is echoed at once. From due on, a
// [session.CloseClock] runs. After CloseWrite the peer's messages are still delivered,
// and after Close they are discarded. A lost connection, a fault of the peer or
// the clock ends the session from any state.
package websocket
