package echo

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

// Site responds to each HTTP request with the request's body, streamed as it arrives. The response headers keep
// browsers from rendering it as a page.
type Site struct{}

// maxUnchunked is the longest body, in bytes, that is echoed with a Content-Length, as with net/http.
const maxUnchunked = 2048

var responseFields = []http1.Field{
	{Name: []byte("Content-Type"), Value: []byte("application/octet-stream")},
	{Name: []byte("X-Content-Type-Options"), Value: []byte("nosniff")},
}

// Visit implements [httpsite.Site].
func (Site) Visit(v httpsite.Visit) httpsite.Visitor {
	r := v.Request().Head
	if r.HasBody() {
		return &bodyEcho{visit: v, body: http1.BodyOf(r), expect100: r.Expect100}
	}
	if reply := beginResponse(v); string(v.Request().Method) == http.MethodHead {
		reply.Length = http1.LengthNone
	}
	return nil
}

func beginResponse(v httpsite.Visit) *http1.Reply {
	reply := v.Reply()
	reply.Status, reply.Fields, reply.Layout = http.StatusOK, append(reply.Fields, responseFields...), http1.LayoutDateLast
	return reply
}

// A bodyEcho is the [httpsite.Visitor] that sends a request body back.
type bodyEcho struct {
	httpsite.NoVisitor
	visit      httpsite.Visit
	body       http1.Body
	expect100  bool
	responding bool
}

func (e *bodyEcho) Content(p []byte, whole bool) {
	v := e.visit
	if len(p) == 0 && !whole {
		if e.expect100 {
			v.Inform(http.StatusContinue, []byte("Continue"), nil)
		}
		return
	}
	if !e.responding {
		e.responding = true
		beginResponse(v)
		v.Duplex()
		v.Stream(e.responseLength(p, whole))
	}
	for data := range e.body.Decode(p) {
		v.Write(data)
	}
	if whole {
		v.End()
	} else if v.Over() {
		v.Pause()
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

func (e *bodyEcho) Drained() { e.visit.Resume() }
func (e *bodyEcho) Left()    {}
