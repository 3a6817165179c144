package streaming

import (
	"math/rand/v2"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/sse"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// Options are what a client has asked of an event stream's response.
type Options struct{ params wse.Params }

// NewOptions returns the options for a client with the given User-Agent. tokens are the parts of its URL that may have
// KAAZING's query tokens, such as those for padding.
func NewOptions(userAgent []byte, isEventSource bool, tokens ...[]byte) (o Options) {
	for _, part := range tokens {
		_ = o.params.Parse(part) // Only a sequence number can be invalid, and event streams have none.
	}
	o.params.ForBrowser(userAgent)
	if isEventSource && o.params.CacheControl == nil {
		o.params.CacheControl = eventsCacheControl
	}
	return o
}

// eventsCacheControl is the Cache-Control value of streams for an EventSource. Proxies must not cache an endless
// response, nor compress it, which would delay events.
var eventsCacheControl = []byte("no-store, no-transform")

// Head fills in the status and headers of the response.
func (o *Options) Head(r *http1.Reply) { sse.Head(r, &o.params) }

// Stream ends the current response, and takes over t for the next one, whose header block is in the worker's Out
// buffer. The body begins with the bytes in first. If sibling is not empty, a client behind a buffering proxy is
// redirected to that URL. onSent is called with the size of the body sent so far.
func (s *EventStream) Stream(t session.Transport, o *Options, first []byte, sibling string, onSent func(n int)) {
	w, p := s.w, &o.params
	if s.Conn != nil {
		s.EndResponse()
	}
	head := len(w.Out)
	redirects := p.Proxy && !p.SameScheme && sibling != ""
	w.Out = append(w.Out, first...)
	if p.Proxy && !redirects {
		w.Out = sse.AppendKeepAlive(w.Out)
	}
	had := len(s.Queued()) > 0
	wait := p.FirstFlush > 0 && had
	switch {
	case redirects:
		w.Text = sse.AppendSessionURL(append(w.Text[:0], sibling...), nil, &s.ID)
		w.Out = sse.AppendReconnect(w.Out, w.Text)
	case !wait:
		w.Out = append(w.Out, s.Queued()...)
	}
	w.Out = sse.AppendPadding(w.Out, len(w.Out)-head, p.Padding)
	t.Send(w.Out)

	t.SetTimeout(0)
	t.SetHandler(s)
	s.Route().Tune(t)
	s.Disarm()
	s.BeginResponse(t, len(w.Out)-head, p.Buffer)
	s.once, s.block = p.Proxy, p.BlockPadding > 0
	onSent(len(w.Out) - head)
	switch {
	case redirects:
		s.EndResponse()
		s.Await(s, true, w.DetachTimeout)
	case wait:
		s.IsDelayed = true
		t.SetTimeout(p.FirstFlush)
	case had:
		s.flushed()
	default:
		s.arm()
		if s.ClearQueue() {
			s.Drained()
		}
	}
}

// flushed is called after the whole queue has been written to the response. It ends the response if that is due, and
// lets a paused service write again.
func (s *EventStream) flushed() {
	drained := s.ClearQueue()
	s.afterWrite(true)
	if s.Conn != nil {
		s.arm()
	}
	if drained {
		s.Drained()
	}
}

// RetryTime returns a random reconnection delay for an EventSource, in milliseconds. It is random because all clients
// of a failed gateway disconnect at the same moment, and EventSource adds no jitter. It is shorter than the browsers'
// default of 3 s or more, but not below Firefox's minimum of 500 ms.
func RetryTime() int64 { return 500 + rand.Int64N(500) }

// retryAfter returns the reconnection delay in milliseconds for a stream that the gateway closes with code.
func retryAfter(code wsproto.Code) int64 {
	switch code {
	case wsproto.CodeNormal:
		return sse.CloseRetry
	case wsproto.CodeInternalError, wsproto.CodeTryAgainLater: // the backend needs time to recover
		return 1000 + rand.Int64N(4000)
	}
	return RetryTime()
}
