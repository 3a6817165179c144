package front

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/resume"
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

// displaceListener closes the disconnected GET stream of an MCP session if req opens a new one. It reports whether the
// request has to wait for that, in stateAwaitingLogin.
func (x *exchange) displaceListener(req *request) (mustWait bool) {
	m := resume.MCPSessionOf(req.Head, req.resume.Intent, req.route.Resumption)
	if m == 0 || x.admission.displacedListener {
		return false
	}
	x.admission.displacedListener = true
	w, gen := x.w, x.gen
	resumeRequest := func() {
		if x.gen == gen && x.state == stateAwaitingLogin {
			x.resume()
		}
	}
	mayHaveEnded := x.admission.returnFailed // A failed attempt to resume may have closed the stream. See [resume.Stream.Refused].
	onAsked := func(hasEnded bool) {
		if hasEnded || mayHaveEnded {
			w.Loop.Post(func() { w.Loop.After(listenerCloseTime, resumeRequest) })
		} else {
			w.Loop.Post(resumeRequest)
		}
	}
	switch {
	case w.resumable.Registry().DisplaceListener(m):
		onAsked(true)
	case w.options.Owners != nil && w.options.Owners.DisplaceListener(m, onAsked):
	case mayHaveEnded:
		onAsked(false)
	default:
		return false
	}
	x.state, x.admission.mayHalfClose = stateAwaitingLogin, true
	x.t.SetTimeout(loginTimeout)
	return true
}

// serveDisplacedListeners closes the streams that another member lists in the [DisplaceHeader] header.
func (x *exchange) serveDisplacedListeners(list []byte) outcome {
	hasEnded := false
	for text := range bytes.FieldsSeq(list) {
		if m, err := strconv.ParseUint(string(text), 16, 64); err == nil && x.w.resumable.Registry().DisplaceListener(resume.MCPSession(m)) {
			hasEnded = true
		}
	}
	if !hasEnded {
		return x.deny(http.StatusGone)
	}
	x.w.res.Status, x.w.res.by = http.StatusNoContent, byNobody
	return answered
}
