package directory

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime/debug"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// An errand answers a request in a goroutine of its own, which may wait for the disk, while the
// client's connection stays on its loop. It is the [http.ResponseWriter] of that goroutine, and then
// the [session.Visitor] that has the answer.
type errand struct {
	h      *Handler
	head   http.Header
	status int
	body   []byte
	broken bool // there is no whole answer
	again  bool // the body is long: it is sent out of memory, or by ServeHTTP

	visit session.Visit // for the loop; nil when the client has left
	left  chan struct{} // closed then
}

func newErrand(h *Handler, v session.Visit) *errand {
	return &errand{h: h, head: make(http.Header), visit: v, left: make(chan struct{})}
}

// maxWhole is the size in bytes of the longest part of a file that is answered in one piece.
const maxWhole = 64 << 10

// mostErrands is how many errands of a directory go on at a time. Each has a thread of the process while
// it waits for a disk that does not answer.
const mostErrands = 256

// fetch begins to answer v. A request that comes from an errand is for [Handler.ServeHTTP].
func (h *Handler) fetch(v session.Visit) session.Visitor {
	if v.Repeated() {
		return session.Lend
	}
	r := v.Request()
	e := newErrand(h, v)
	own := &http.Request{Method: string(v.Method()), Header: make(http.Header), URL: &url.URL{RawQuery: string(r.RawQuery)}}
	for _, f := range conditionsOf(nil, r.Headers()) {
		own.Header.Add(string(f.Name), string(f.Value))
	}
	go e.run(own, string(v.Path()), v.Worker().Loop)
	return e
}

func (e *errand) run(r *http.Request, path string, back session.Loop) {
	select {
	case e.h.errands <- struct{}{}:
	case <-e.left:
		return
	}
	defer func() {
		<-e.h.errands
		v := recover()
		if v == nil {
			back.Post(e.answer)
			return
		}
		e.broken = true
		stack := debug.Stack()
		back.Post(func() {
			e.answer()
			panic(fmt.Sprintf("%v, while a file was read:\n%s", v, stack)) // which the loop logs
		})
	}()
	e.h.serve(e, r, path)
}

// Header implements [http.ResponseWriter].
func (e *errand) Header() http.Header { return e.head }

// WriteHeader implements [http.ResponseWriter].
func (e *errand) WriteHeader(status int) { e.status = status }

// Write implements [http.ResponseWriter].
func (e *errand) Write(p []byte) (int, error) {
	e.body = append(e.body, p...)
	return len(p), nil
}

// take makes a part of a file the body. k is that file in memory, or nil.
func (e *errand) take(f io.ReaderAt, part span, k *kept) {
	switch {
	case part.length > maxWhole:
		e.again = true
	case k != nil:
		e.body = k.content[part.start:][:part.length]
	default:
		e.body = make([]byte, part.length)
		n, _ := f.ReadAt(e.body, part.start)
		e.broken = n < len(e.body)
	}
}

// answer is for the loop.
func (e *errand) answer() {
	v := e.visit
	switch {
	case v == nil, e.again && v.Again():
		return
	case e.again, e.broken:
		v.Cut()
		return
	}
	reply := v.Reply()
	reply.Status, reply.Body = e.status, e.body
	for name, values := range e.head {
		switch name {
		case "Date": // the front has its own
			continue
		case "Content-Length": // also to HEAD, without a body
			reply.Length = http1.LengthNone
		}
		for _, v := range values {
			reply.Add([]byte(name), []byte(v))
		}
	}
	v.Answer()
}

// Content implements [session.Visitor]: the request has none.
func (e *errand) Content([]byte, bool) {}

// Drained implements [session.Visitor].
func (e *errand) Drained() {}

// Left implements [session.Visitor].
func (e *errand) Left() {
	e.visit = nil
	close(e.left)
}
