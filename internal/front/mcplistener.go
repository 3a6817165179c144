package front

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/resume"
)

// A new GET stream of an MCP session displaces the one whose client is absent, at whichever member that waits.

// DisplacedListeners is the header of a request at the cluster port that ends such streams. It lists values of
// [resume.MCPSession] in hexadecimal, separated by blanks. The response is 204 if a stream has ended, and otherwise 410,
// as from the releases that do not know the header.
const DisplacedListeners = "Kz-Displace"

// listenerCloseTime is how long a backend gets to notice the end of a displaced stream before it sees the new one. The
// two use different connections, and the backend confirms nothing.
const listenerCloseTime = 250 * time.Millisecond

// displaceListener makes room for an admitted request that opens the GET stream of an MCP session. It reports whether
// the request has to wait, which it does as for a login.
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
	mayHaveEnded := x.admission.returnFailed // see [resume.Stream.Refused]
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

// serveDisplacedListeners responds to another member's request with that header.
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
