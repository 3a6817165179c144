package echo

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// HTTPHandler responds to each HTTP request with the request's body, streamed as it arrives. The response headers keep
// browsers from rendering it as a page.
type HTTPHandler struct{}

// maxUnchunked is the longest body, in bytes, that is echoed with a Content-Length, as with net/http.
const maxUnchunked = 2048

var responseFields = []http1.Field{
	{Name: []byte("Content-Type"), Value: []byte("application/octet-stream")},
	{Name: []byte("X-Content-Type-Options"), Value: []byte("nosniff")},
}

// Serve implements [loophttp.Handler].
func (HTTPHandler) Serve(rc loophttp.RequestContext) loophttp.RequestHandler {
	r := rc.Request().Head
	if r.HasBody() {
		return &bodyEcho{req: rc, body: http1.BodyOf(r), expect100: r.Expect100}
	}
	if reply := beginResponse(rc); string(rc.Request().Method) == http.MethodHead {
		reply.Length = http1.LengthNone
	}
	return nil
}

func beginResponse(rc loophttp.RequestContext) *http1.Reply {
	reply := rc.Reply()
	reply.Status, reply.Fields, reply.Layout = http.StatusOK, append(reply.Fields, responseFields...), http1.LayoutDateLast
	return reply
}

// A bodyEcho is the [loophttp.RequestHandler] that sends a request body back.
type bodyEcho struct {
	loophttp.NopRequestHandler
	req        loophttp.RequestContext
	body       http1.Body
	expect100  bool
	responding bool
}

func (e *bodyEcho) Body(p []byte, whole bool) {
	rc := e.req
	if len(p) == 0 && !whole {
		if e.expect100 {
			rc.Inform(http.StatusContinue, []byte("Continue"), nil)
		}
		return
	}
	if !e.responding {
		e.responding = true
		beginResponse(rc)
		rc.Duplex()
		rc.Stream(e.responseLength(p, whole))
	}
	for data := range e.body.Decode(p) {
		rc.Write(data)
	}
	if whole {
		rc.End()
	} else if rc.Congested() {
		rc.Pause()
	}
}

// responseLength returns the length of the body if p holds all of it and it is at most maxUnchunked bytes, and
// otherwise -1.
func (e *bodyEcho) responseLength(p []byte, whole bool) (n int64) {
	body := e.body
	for data := range body.Decode(p) {
		n += int64(len(data))
	}
	if !whole || n > maxUnchunked {
		return -1
	}
	return n
}

func (e *bodyEcho) Drained()      { e.req.Resume() }
func (e *bodyEcho) Disconnected() {}
