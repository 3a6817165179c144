// Package h2client speaks HTTP/2 (RFC 9113) to a backend on an event loop. It mirrors package h2server: to its handler,
// a [Conn] looks like an HTTP/1.1 connection, so the proxy needs no second way to pool, retry or forward.
//
//	Handler ─ POST /a HTTP/1.1 … ─▶ Conn ─ HEADERS, DATA ─▶ Transport
//	        ◀─ HTTP/1.1 200, chunks, trailers ─┘
//
// A connection carries one call at a time, in both directions at once. It never multiplexes.
//
// # Backpressure
//
// While the handler has paused, the response waits here and its window stays shut. The socket is always read, so that
// the server's PING and GOAWAY frames get through behind a slow client. The window grows only while the handler keeps
// up.
//
// The part of a request that the server's window does not admit waits here too, and Congested reports that.
//
// Nothing here starts a goroutine or blocks.
package h2client
