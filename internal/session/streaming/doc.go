// Package streaming implements the sessions that run over plain HTTP requests: KAAZING's emulated [WebSocket]
// (protocol.md §6), and the [EventStream] (§7). Both outlive their connections. A session lives in the [Table] of the
// loop that its ID selects, and writes to an [output]: the current response, or a queue until the next one.
//
// The package parses no request headers and does no admission. Package front does both, finds the session, and hands it
// the connection of a streaming response. The connection of a [Poll] or an [Upload] stays with front, as a [Pending]
// request.
//
// Everything but [Strays] belongs to one loop.
package streaming
