// Package resume keeps a client's session when its connection is lost, so that the backend sees only a pause.
//
//	client ◀── link, replaced at each resume ──▶ Socket | Stream ◀──▶ service ◀──▶ backend
//
// The member that holds the backend connection is the session's owner, and the client's current connection is its link.
// A client without a link is absent. A [Socket] is a WebSocket whose client acknowledges messages; a [Stream] is a
// streamed response. Both are listed among their worker's sessions, so that limits, reloads, drains and operators reach
// them while the client is absent. A Socket keeps its unacknowledged messages in a [replay.Buffer], and a Stream its
// recent data in a [replay.History].
//
// A resume request passes admission in package front like any other request. It is then looked up and verified:
//
//	loop, local := registry.Locate(req.ID)  // if not local, front relays it to the member req.ID.Owner
//	s := tables[loop].Find(req.ID)          // on that loop
//	result := Authorize(s, req, head, user) // does not affect the current link
//
// Only after that does the new connection replace the old one. docs/reference/protocol.md specifies the wire format.
//
// A [Registry] belongs to the process and is safe for any goroutine. Everything else belongs to one event loop.
package resume
