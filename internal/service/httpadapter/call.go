package httpadapter

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"runtime/debug"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/download"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A call is the state of one request to an [http.Handler]. It is the [loophttp.RequestHandler] that passes the
// handler's output to the client.
type call struct {
	loophttp.NopRequestHandler
	// The following fields are set before the handler's goroutine starts.
	adapter    *Adapter
	loop       session.Loop
	client     Client
	layout     http1.Layout
	body       *body // nil if the request has none
	cancel     context.CancelFunc
	done       chan struct{} // closed when the request has ended
	halfClosed chan struct{}
	written    chan struct{} // signals the goroutine that its part was written and the client has room for more

	forwarding atomic.Bool // see BeginForwarding
	backendErr error       // see BackendFailed; the loop reads it with the last part

	// Only the event loop uses the following fields.
	req     loophttp.RequestContext // nil once the request has ended
	pending *part                   // the part that is waiting for the client to read, or nil
	backend session.BackendUse      // see LogBackend
}

// BackendAddr implements [session.BackendHolder].
func (c *call) BackendAddr() netip.AddrPort { return c.backend.Addr }

// PromiseSlot implements [session.BackendHolder]. The handler's goroutine keeps its slot until the call ends.
func (*call) PromiseSlot() bool { return false }

// A part is a piece of the response that the handler's goroutine passes to the loop in one step.
type part struct {
	head *head // nil in all but the first part
	data []byte
	end  ending
	file *download.Download // set if end is endFile
}

// An ending says what follows the data of a part.
type ending uint8

const (
	endNotYet   ending = iota // another part follows
	endComplete               // the response is complete
	endFile                   // the rest of the body comes from a file
	endAborted                // the response is cut short
)

// A head is the status and the header of a response.
type head struct {
	isFailure bool // see [Fail]
	status    int
	fields    []http1.Field
	length    int64 // Content-Length, which is not among the fields; -1 if the handler has not set it
	isHead    bool  // the request was HEAD
	duplex    bool  // the handler reads the request body while it responds
}

func newCall(s *Adapter, rc loophttp.RequestContext) *call {
	return &call{
		adapter: s, loop: rc.Worker().Loop, req: rc,
		done: make(chan struct{}), halfClosed: make(chan struct{}), written: make(chan struct{}, 1),
	}
}

// run calls the handler. It runs on the request's own goroutine.
func (c *call) run(r *http.Request) {
	defer c.cancel()
	w := &responseWriter{call: c, header: make(http.Header), isHead: r.Method == http.MethodHead}
	defer func() {
		cause := recover()
		w.finish(cause != nil)
		if cause != nil && cause != any(http.ErrAbortHandler) {
			stack := debug.Stack()
			c.loop.Post(func() { panic(fmt.Sprintf("%v, in the handler of %s:\n%s", cause, r.URL.Path, stack)) }) // the loop logs and counts the panic
		}
	}()
	if slots := c.adapter.slots; slots != nil {
		if !slots.AcquireUnless(c.done, c.halfClosed) {
			return
		}
		defer slots.Release() // before finish, which may wait for the client
	}
	c.adapter.handler.ServeHTTP(w, r)
}

// send runs on the loop, and begins to write p.
func (c *call) send(p *part) {
	rc := c.req
	if rc == nil {
		p.discard()
		return
	}
	if p.head != nil && !c.respond(p) {
		return
	}
	c.pending = p
	c.Drained()
}

// respond sends the response head in p, and reports whether the caller must still write the body. A short, complete
// response is sent in a single write.
func (c *call) respond(p *part) bool {
	rc, h := c.req, p.head
	reply := rc.Reply()
	reply.Status, reply.Fields = h.status, append(reply.Fields, h.fields...)
	reply.Reason, reply.Layout = ReasonPhrase(h.status), c.layout
	if p.end == endFile {
		reply.Layout = DownloadLayout(c.layout)
	}
	if p.end == endComplete && (h.isFailure || len(p.data) <= min(rc.Room(), bufferBytes)) {
		reply.Body, reply.Failure = p.data, h.isFailure
		if h.length >= 0 {
			reply.Add([]byte("Content-Length"), fmt.Append(nil, h.length))
		}
		if h.length >= 0 || h.isHead && len(p.data) == 0 { // HEAD must not claim that a GET would be empty
			reply.Length = http1.LengthNone
		}
		c.Disconnected()
		rc.SendReply()
		return false
	}
	if h.duplex {
		rc.Duplex()
	}
	if h.length >= 0 {
		reply.Length = http1.LengthSorted
	} else if p.end == endComplete {
		h.length = int64(len(p.data))
	}
	rc.Stream(h.length)
	return true
}

// DownloadLayout returns the header layout for a [download.Download] response of a handler whose usual layout is l.
func DownloadLayout(l http1.Layout) http1.Layout {
	if l == http1.LayoutSorted {
		return http1.LayoutCloseLast
	}
	return l
}

// ReasonPhrase returns a non-empty reason phrase for any status. Some clients cannot parse a status line without one.
func ReasonPhrase(status int) string {
	if reason := cmp.Or(http1.ReasonPhrase(status), http.StatusText(status)); reason != "" {
		return reason
	}
	return fmt.Sprint("status code ", status)
}

// Drained implements [loophttp.RequestHandler]: it writes as much of the pending part as the client has room for.
func (c *call) Drained() {
	rc, p := c.req, c.pending
	if p == nil {
		return
	}
	for len(p.data) > 0 && !rc.Congested() {
		n := min(len(p.data), rc.Room(), bufferBytes)
		rc.Write(p.data[:n])
		p.data = p.data[n:]
	}
	if len(p.data) > 0 || p.end == endNotYet && rc.Congested() {
		return
	}
	c.pending = nil
	if p.end == endNotYet {
		c.written <- struct{}{}
		return
	}
	c.Disconnected()
	switch p.end {
	case endFile:
		p.file.Start(rc)
	case endAborted:
		if c.backendErr != nil {
			session.BackendEnded(rc, c.backendErr)
		}
		rc.Cut()
	default:
		rc.End()
	}
}

// Body implements [loophttp.RequestHandler].
func (c *call) Body(p []byte, whole bool) {
	if c.body != nil && c.body.add(p, whole) {
		c.req.Pause()
	}
}

// HalfClosed implements [loophttp.RequestHandler]. The client gets whatever the handler still writes.
func (c *call) HalfClosed() {
	close(c.halfClosed)
	if !c.adapter.options.HalfClose {
		c.cancel()
	}
}

// OutlastsHalfClose implements [loophttp.RequestHandler].
func (c *call) OutlastsHalfClose() bool { return true }

// IsWaiting implements [loophttp.RequestHandler].
func (c *call) IsWaiting() bool { return c.adapter.options.Forwards && !c.forwarding.Load() }

// Disconnected implements [loophttp.RequestHandler].
func (c *call) Disconnected() {
	if c.pending != nil {
		c.pending.discard()
	}
	c.req, c.pending = nil, nil
	c.cancel()
	close(c.done)
}

// post runs fn on the loop, unless the request has ended by then.
func (c *call) post(fn func(loophttp.RequestContext)) {
	c.loop.Post(func() {
		if c.req != nil {
			fn(c.req)
		}
	})
}

func (p *part) discard() {
	if p.file != nil {
		p.file.Disconnected()
	}
}
