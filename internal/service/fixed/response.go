package fixed

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A [Response] responds to every request with one configured response, such as robots.txt or a maintenance
// page.
//
// It runs on the event loops, and never reads a request body or echoes any part of a request.
//
//	handler := fixed.NewResponse(503, "text/html", page)

// A Response gives all methods and paths the same response. It is immutable and safe for any goroutine.
type Response struct {
	status int
	reason string
	fields []http1.Field
	body   []byte
}

// NewResponse returns a handler that responds with status, from 200 to 599, and body, which it retains. An empty
// contentType omits the Content-Type header.
func NewResponse(status int, contentType string, body []byte) *Response {
	s := &Response{status: status, reason: http.StatusText(status), body: body}
	if contentType != "" {
		s.fields = []http1.Field{{Name: []byte("Content-Type"), Value: []byte(contentType)}}
	}
	return s
}

// Serve implements [loophttp.Handler].
func (s *Response) Serve(rc loophttp.RequestContext) loophttp.RequestHandler {
	r := rc.Reply()
	r.Status, r.Reason, r.Fields, r.Body = s.status, s.reason, append(r.Fields, s.fields...), s.body
	return nil
}
