package front

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
)

// A Model Context Protocol (MCP) session has one GET stream for server messages, its listener. When a client opens a
// new one, an old one that waits to be resumed has to be closed first, on whichever member holds it.

// DisplaceHeader is the header with which a member asks another, at the cluster port, to close the disconnected
// GET streams of MCP sessions. It lists [resume.MCPSession] values in hexadecimal, separated by spaces. The response
// is 204 if a stream was closed. Otherwise it is 410, which releases that do not know the header send too.
const DisplaceHeader = "Kz-Displace"

// listenerCloseTime is the pause between closing an MCP session's old GET stream and forwarding its new one, so that
// the backend notices the close first. The two use different connections, and the backend confirms nothing.
const listenerCloseTime = 250 * time.Millisecond

// mcpListeners closes the disconnected GET streams of MCP sessions, on this member and on the others.
type mcpListeners struct {
	loop   session.Loop
	local  *resume.Registry
	others SessionOwners // others reaches the other cluster members. It is nil without a cluster.
}

func (w *Worker) mcpListeners() mcpListeners {
	return mcpListeners{loop: w.Loop, local: w.resumable.Registry(), others: w.options.Owners}
}

// displace closes the disconnected GET stream of the MCP session m, for a request that opens a new one. It reports
// whether the request has to wait. If so, wake runs on the loop when the request may be forwarded.
func (l mcpListeners) displace(m resume.MCPSession, state *resumeState, wake func()) (mustWait bool) {
	state.displacedListener = true
	loop := l.loop
	mayHaveEnded := state.failed // A failed attempt to resume may have just closed the old stream, so wait for that too.
	onAsked := func(hasEnded bool) {
		if hasEnded || mayHaveEnded {
			loop.Post(func() { loop.After(listenerCloseTime, wake) })
		} else {
			loop.Post(wake)
		}
	}
	switch {
	case l.local.DisplaceListener(m):
		onAsked(true)
	case l.others != nil && l.others.DisplaceListener(m, onAsked):
	case mayHaveEnded:
		onAsked(false)
	default:
		return false
	}
	return true
}

// serveDisplace closes the streams that another member lists in the [DisplaceHeader] header, and prepares the response.
func (l mcpListeners) serveDisplace(list []byte, res *response) outcome {
	hasEnded := false
	for text := range bytes.FieldsSeq(list) {
		if m, err := strconv.ParseUint(string(text), 16, 64); err == nil && l.local.DisplaceListener(resume.MCPSession(m)) {
			hasEnded = true
		}
	}
	if !hasEnded {
		return res.deny(http.StatusGone)
	}
	res.Status, res.by = http.StatusNoContent, byNobody
	return answered
}
