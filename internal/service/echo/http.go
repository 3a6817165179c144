package echo

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// Site responds to each HTTP request with its own body, as that arrives. Browsers never take the response for a page.
type Site struct{}

var responseFields = []http1.Field{
	{Name: []byte("Content-Type"), Value: []byte("application/octet-stream")},
	{Name: []byte("X-Content-Type-Options"), Value: []byte("nosniff")},
}

// Visit implements [session.Site].
func (Site) Visit(v session.Visit) session.Visitor {
	r, reply := v.Request().Head, v.Reply()
	if !r.HasBody() {
		reply.Status, reply.Fields = http.StatusOK, append(reply.Fields, responseFields...)
		return nil
	}
	return &bodyEcho{visit: v, body: http1.BodyOf(r), length: r.ContentLength, expect100: r.Expect100}
}

// A bodyEcho is the [session.Visitor] that sends a request body back.
type bodyEcho struct {
	visit      session.Visit
	body       http1.Body
	length     int64 // of the body; -1 if it comes in chunks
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
		reply := v.Reply()
		reply.Status, reply.Fields, e.responding = http.StatusOK, append(reply.Fields, responseFields...), true
		v.Duplex()
		v.Stream(e.length)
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

func (e *bodyEcho) Drained() { e.visit.Resume() }
func (e *bodyEcho) Left()    {}
