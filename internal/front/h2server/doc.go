// Package h2server serves HTTP/2 (RFC 9113) connections on an event loop. To its handler, each stream looks like a
// separate HTTP/1.1 connection that carries one request, so every HTTP/1.1 handler also serves HTTP/2.
//
//	                        ┌─ Stream ─ GET /a HTTP/1.1 … ─▶ session.Handler
//	Transport ─ frames ─ Conn ─ Stream ◀─ HTTP/1.1 200 OK … ─┘
//	                        └─ Stream …
//
// # Backpressure
//
// Response data that flow control holds back is queued in its stream, whose Congested, Pending and Drained work like
// those of a connection. Streams with queued data are served round-robin. While a handler is paused, its request body
// is buffered in the stream, up to the stream's window. The connection's window is always reopened, so a stalled stream
// cannot block another. Memory is bounded by the stream windows: 64 KiB each, plus maxGrowth shared by all.
//
// # Abuse
//
// Three rules bound what a client can cost:
//
//   - A client that abandons too many requests, in whatever way, has its next ones delayed. See [pacer].
//   - A connection that has caused too much work in one read waits for the next loop iteration. See [Conn.yield].
//   - A connection is closed with ENHANCE_YOUR_CALM after too many frames that no request accounts for: empty frames,
//     pings, settings, resets of closed streams. See [Conn.strained].
//
// Nothing here starts a goroutine or blocks.
package h2server
