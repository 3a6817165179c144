// Package h2server serves connections over HTTP/2 (RFC 9113) on an event loop. Each stream looks
// to its handler like a connection of its own over HTTP/1.1 that carries one request: whatever
// answers HTTP/1.1 answers HTTP/2.
//
//	                        ┌─ Stream ─ GET /a HTTP/1.1 … ─▶ session.Handler
//	Transport ─ frames ─ Conn ─ Stream ◀─ HTTP/1.1 200 OK … ─┘
//	                        └─ Stream …
//
// # Back-pressure
//
// What a client may not be sent yet is queued in its stream, whose Over, Pending and Drained tell of
// it as those of a connection do. Streams that have something to send take turns. What a handler that
// has paused is not to get yet waits in its stream too, as far as the stream's window reaches. The
// window of the connection always opens again, so that no stalled stream holds up another. Memory is
// bounded by the streams' windows: 64 KiB each, and maxGrowth more for all together.
//
// # Misuse
//
// Three rules bound what a client can cost:
//
//   - A client that abandons too many requests, in whatever way, has its next ones delayed. See [pacer].
//   - A connection that has caused too much work in one read waits for the next turn of the loop. See [Conn.yield].
//   - A connection is closed with ENHANCE_YOUR_CALM after too many frames that no request accounts for: empty frames,
//     pings, settings, resets of closed streams. See [Conn.strained].
//
// Nothing here starts a goroutine or blocks.
package h2server
