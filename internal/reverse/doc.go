// Package reverse implements reverse tunnels, which expose services behind a firewall without an open inbound port.
//
//	client ─▶ service ─▶ Outer ◀── TCP or WebSocket ── Inner ─▶ service
//
// The [Outer] gateway listens at a rendezvous URI, which logs and the manual call the meeting place. The [Inner]
// gateway dials it and binds names: URIs that outer services connect to and inner services accept. A client of a name
// waits in a queue until an inner gateway accepts it. Both services then see an ordinary [engine.Conn] that has no
// socket.
//
// The SOCKS 5 greeting selects one of two kinds of tunnel (docs/reference/protocol.md specifies both):
//
//   - A [dedicatedTunnel] carries one client, by SOCKS BIND, as KAAZING Gateway does. The inner gateway keeps a pool of
//     idle connections open for future clients.
//   - A [link] between two kzfasts multiplexes many clients, each as a [stream].
//
// # Links
//
// A link starts with welcome, hello and helloReply frames. The inner gateway then sends a bind frame with its names,
// and another whenever it stops or starts accepting clients for one. The outer gateway offers each client in an open
// frame, and offers it to another tunnel if the stream is refused or the link falls silent before accepting it.
//
// Each stream has a flow-control window in each direction, so a stalled client blocks no other. The receiver sizes the
// window to the link's round-trip time.
//
// A link outlives its TCP connection. Both sides count the bytes of the frames they receive, acknowledge that count,
// and keep unacknowledged frames in a replay buffer. Acks double as keepalives. When the connection closes or is silent
// for half a second, the inner gateway dials again, the hello exchange carries both counts, and each side resends the
// rest.
//
// # Ownership
//
// The package starts no goroutines: it runs in callbacks of the engine's event loops. Each loop has an [outerShard] or
// [innerShard], which owns the tunnels on that loop and ticks them every 100 ms. An inner gateway opens one link for
// each loop of each outer gateway, so a client's bytes never cross loops. Its [connector] decides what to dial. It runs
// on the first loop and hands each connection to a shard after the handshake; shards report back by posting to it.
//
// # The engine's interfaces
//
// A socket calls its handler with Data, EOF, Timeout and Closed. Writes never block: Congested reports that the send
// queue is above its high-water mark, and Drained is called when it has shrunk. Write flushes at the end of the
// loop's turn, Send at once.
//
// A client's conn has an [engine.Carrier] in place of a socket: a [waiter], then a stream or a dedicated tunnel.
//
//	service writes ─▶ Carrier.Take                       Carried.Writable retries what Take has left
//	service reads  ◀─ Carried.Receive, ReceiveEnd, Fail  Carrier.Delivered reports what was read
//	service closes ─▶ Carrier.End (half-close), Release
//
// # Files
//
//	both sides  conn, socks, frame (wire formats); link, stream, dedicated (tunnels); name, auth, status, snapshot
//	outer       outerhandshake, then outerlink and outerbind, or outeridle; waiter (clients)
//	inner       connector and endpoint (what to dial); innerhandshake, then innerlink or inneridle
package reverse
