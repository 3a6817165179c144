package resume

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// An MCP server may allow only one GET stream per session, and respond to a second with 409. A client that reconnects
// without the gateway's event ID opens such a second stream, so the stream that is waiting for that client has to end
// first.

// An MCPSession is the digest of an Mcp-Session-Id, or 0 for none. Members exchange it and snapshots store it, so its
// computation must not change. It does not include the service, because several services may lead to one backend, and
// session IDs are unique.
type MCPSession uint64

// MCPSessionOf returns the MCP session whose GET stream the request opens, or 0 if the request opens no resumable one.
// o is nil for a service without resumption.
func MCPSessionOf(head *http1.Request, intent Intent, o *Options) MCPSession {
	if o == nil || string(head.Method) != "GET" {
		return 0
	}
	id, ok := head.Header("Mcp-Session-Id")
	if !ok {
		return 0
	}
	// A request with an event ID opens no new stream: it resumes an existing one at the backend.
	opensByteStream := intent == BeginBytes && len(sse.LastEventID(head)) == 0
	if !opensByteStream && !readerOf(head, intent, o.EventIDs).isMCPListener() {
		return 0
	}
	sum := sha256.Sum256(id)
	return MCPSession(max(binary.BigEndian.Uint64(sum[:]), AnyClient+1))
}

// bindMCPSession lets [Registry.DisplaceListener] find the stream while its client is absent.
func (c *core) bindMCPSession(m MCPSession) {
	if t := c.table; m != 0 && t.Find(c.id()) != nil { // the service may already have ended the session
		t.mcpSessions[c.key] = m
	}
}

// DisplaceListener ends the GET stream of an MCP session if its client is absent, and reports whether it did. It is
// safe for any goroutine; the stream ends asynchronously, on its loop.
func (r *Registry) DisplaceListener(m MCPSession) bool {
	if m <= AnyClient {
		return false
	}
	taken := r.absences.take([]uint64{uint64(m)})
	for _, a := range taken {
		c := a.session.common()
		c.table.w.Loop.Post(func() {
			if c.State != session.StateEnded {
				a.session.discard(session.ByClient)
			}
		})
	}
	return len(taken) > 0
}
