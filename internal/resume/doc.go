// Package resume keeps a client's session when its connection is lost, so that the backend sees only a pause.
//
//	client ◀── link, replaced at each return ──▶ Socket | Stream ◀──▶ service ◀──▶ backend
//
// The member that holds the backend connection is the session's owner. A [Socket] is a WebSocket whose client
// acknowledges messages; a [Stream] is a streamed response. Both are listed as conversations, so that
// limits, reloads, drains and operators reach them while the client is away. A Socket keeps its unacknowledged messages
// in a [replay.Buffer], and a Stream its recent past in a [replay.History].
//
// A return passes the admission in package front like any request. Then
//
//	loop, local := registry.Locate(ret.ID) // else front relays it to the member ret.ID.Owner
//	s := tables[loop].Find(ret.ID)         // on that loop
//	result := Authorize(s, ret, head, user) // which disturbs nobody
//
// and only then does the new connection displace the old one. docs/reference/protocol.md has the wire format.
//
// A [Registry] belongs to the process and is safe for any goroutine. Everything else belongs to one event loop.
package resume
