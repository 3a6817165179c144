package httpadapter

import (
	"cmp"
	"net/http"

	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// Preview runs h on the caller's goroutine with the request rc, and returns the status and header of the response. The
// request and response bodies are omitted.
func Preview(h http.Handler, rc loophttp.RequestContext) (status int, header http.Header) {
	s := New(h, Options{})
	c, w := newCall(s, rc), &headRecorder{header: make(http.Header)}
	r := s.requestOf(c, rc)
	defer c.cancel()
	r.Body = http.NoBody
	h.ServeHTTP(w, r)
	return cmp.Or(w.status, http.StatusOK), w.header
}

type headRecorder struct {
	status int
	header http.Header
}

func (w *headRecorder) Header() http.Header       { return w.header }
func (w *headRecorder) WriteHeader(status int)    { w.status = status }
func (w *headRecorder) Write([]byte) (int, error) { return 0, http.ErrBodyNotAllowed }
