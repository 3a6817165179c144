package resume

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
)

// An MCP server may allow a session only one GET stream, and respond to a second with 409. A client that comes back
// without our event ID opens such a second stream, so the one that waits for it has to end first.

// An MCPSession is the digest of an Mcp-Session-Id, or 0 for none. Members exchange it and snapshots hold it, so the
// digest is a format. It leaves the service out, because several may lead to one backend, and session IDs are unique.
type MCPSession uint64

// MCPSessionOf returns the session whose GET stream a request opens, if that stream would wait for an absent client. o is
// nil at a service without resumption.
func MCPSessionOf(head *http1.Request, intent Intent, o *Options) MCPSession {
	if o == nil || string(head.Method) != "GET" {
		return 0
	}
	id, ok := head.Header("Mcp-Session-Id")
	if !ok {
		return 0
	}
	opensByteStream := intent == BeginBytes && len(sse.LastEventID(head)) == 0 // with an ID, the backend resumes one
	if !opensByteStream && !readerOf(head, intent, o.EventIDs).isMCPListener() {
		return 0
	}
	sum := sha256.Sum256(id)
	return MCPSession(max(binary.BigEndian.Uint64(sum[:]), AnyClient+1))
}

// bindMCPSession lets [Registry.DisplaceListener] find the stream while its client is absent.
func (c *core) bindMCPSession(m MCPSession) {
	if t := c.table; m != 0 && t.Find(c.id()) != nil { // its service may have ended it at once
		t.mcpSessions[c.key] = m
	}
}

// DisplaceListener ends the GET stream of an MCP session if its client is absent, and reports whether it has. It is safe
// for any goroutine; the stream ends soon, on its loop.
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
