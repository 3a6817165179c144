package streaming

import (
	"math/rand/v2"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/sse"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// Stream ends the current response, and takes over t for the next one, whose header block is in the worker's Out
// buffer. The body begins with the bytes in first. If sibling is not empty, a client behind a buffering proxy is
// redirected to that URL. onSent is called with the size of the body sent so far.
func (s *EventStream) Stream(t session.Transport, p *wse.Params, first []byte, sibling string, onSent func(n int)) {
	w := s.w
	if s.t != nil {
		s.detach()
	}
	head := len(w.Out)
	redirects := p.Proxy && !p.SameScheme && sibling != ""
	w.Out = append(w.Out, first...)
	if p.Proxy && !redirects {
		w.Out = sse.AppendKeepAlive(w.Out)
	}
	had := len(s.queued()) > 0
	wait := p.FirstFlush > 0 && had
	switch {
	case redirects:
		w.text = sse.AppendSessionURL(append(w.text[:0], sibling...), nil, &s.ID)
		w.Out = sse.AppendReconnect(w.Out, w.text)
	case !wait:
		w.Out = append(w.Out, s.queued()...)
	}
	w.Out = sse.AppendPadding(w.Out, len(w.Out)-head, p.Padding)
	t.Send(w.Out)

	t.SetTimeout(0)
	t.SetHandler(s)
	s.Route().Tune(t)
	s.disarm()
	s.attach(t, len(w.Out)-head, p.Buffer)
	s.once, s.block = p.Proxy, p.BlockPadding > 0
	onSent(len(w.Out) - head)
	switch {
	case redirects:
		s.detach()
		s.await(&w.waiting.expected, s, w.DetachTimeout)
	case wait:
		s.held = true
		t.SetTimeout(p.FirstFlush)
	case had:
		s.flushed()
	default:
		s.arm()
		if s.emptied() {
			s.Drained()
		}
	}
}

// flushed is called after the whole queue has been written to the response. It ends the response if that is due, and
// lets a paused service write again.
func (s *EventStream) flushed() {
	drained := s.emptied()
	s.afterWrite(true)
	if s.t != nil {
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
