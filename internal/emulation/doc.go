// Package emulation has the sessions that plain HTTP requests carry: KAAZING's emulated [WebSocket] (protocol.md §6), and the
// [EventStream] (§7). Both outlive their connections. A session lives in the [Table] of the loop that its ID names, and
// writes through an outlet: to the response under way, or to a queue until the next one.
//
// The package parses no request head and admits nobody. Package front does that, finds the session, and hands it the
// connection of a streaming response. A [Poll] or an [Upload] leaves its connection with front, as a [Pending] request.
//
// keep*.go has the snapshots for a binary upgrade. Everything but [Strays] belongs to one loop.
package emulation
