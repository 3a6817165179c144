package httpproxy

import (
	"bytes"
	"errors"
	"net/http"
	"net/url"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// An acceptHandler is the proxy's handler for one accept URI.
type acceptHandler struct {
	h      *Handler
	accept accept
}

// At returns the handler for the http or https accept URI u. It must be called before h serves a client. neighbors may
// be nil. Given the path of a backend's redirect, it returns the escaped paths of the gateway's other accept URIs on
// the same host and port that may cover it.
func (h *Handler) At(u *url.URL, neighbors func(path string) []string) loophttp.Handler {
	a := newAccept(u)
	a.neighbors = neighbors
	for i := range h.backends {
		a.isMapped = a.isMapped || h.backends[i].base != a.path
	}
	s := &acceptHandler{h, a}
	h.accepts = append(h.accepts, s)
	return s
}

// Serve implements [loophttp.Handler].
func (s *acceptHandler) Serve(rc loophttp.RequestContext) loophttp.RequestHandler {
	return s.serve(rc, rc)
}

// Subrequest proxies one of the gateway's own GET requests, which has no body, through the first accept URI of h. It
// returns nil if the request fails at once.
func (h *Handler) Subrequest(v loophttp.Requester) loophttp.RequestHandler {
	return h.accepts[0].serve(v, nil)
}

func (s *acceptHandler) serve(v loophttp.Requester, rc loophttp.RequestContext) loophttp.RequestHandler {
	h, w, r := s.h, v.Worker(), v.Request().Head
	if status := s.rejectionStatus(v, r); status != 0 {
		if rc != nil {
			rc.Reply().Fail(status, "")
		}
		return nil
	}
	if h.o.BufferBytes > 0 && s.shouldBuffer(rc, r) {
		return s.beginBuffering(rc, r)
	}
	c, err := s.take(v, s.newLease(v, rc == nil))
	if err != nil && !errors.Is(err, upstream.ErrBusy) {
		c.lease.CountUnserved(err)
		if rc != nil {
			w.LogBackend(v, upstream.Unserved(err))
			h.fail(rc, err)
		}
		return nil
	}
	c.begin(s, v, rc, r)
	v.SetRequestHandler(requestHandler{c}) // Set it early, so that the lease is released if a panic ends the request.
	w.Out = s.appendRequest(w.Out[:0], c, r)
	c.logAttempt(nil)
	if (h.o.Redirects > 0 || len(h.o.Upstream.RetryStatus) > 0 || !c.connected && v.IsRetry()) && !r.HasBody() {
		c.requestHead = append(c.requestHead, w.Out...)
	}
	if c.connected {
		c.writeRequest(w.Out)
		if r.HasBody() { // Otherwise the end of the request follows at once, and sets the timeout.
			c.armTimeout()
		}
		return requestHandler{c}
	}
	c.early = buffers.Clone(w.Out)
	if err == nil {
		c.attempt().Proceed(nil)
	} else {
		c.attempt().Continue(err)
	}
	return requestHandler{c}
}

// rejectionStatus returns the error status for a request that must not be forwarded (CONNECT, or a proxy loop), or else
// 0.
func (s *acceptHandler) rejectionStatus(v loophttp.Requester, r *http1.Request) int {
	if string(v.Request().Method) == http.MethodConnect {
		return http.StatusMethodNotAllowed
	}
	looped := false
	r.Each("Via", func(value []byte) bool {
		looped = s.h.isInVia(value)
		return !looped
	})
	if looped {
		return http.StatusLoopDetected
	}
	return 0
}

// isInVia reports whether a Via header line names this handler, which means that the request has looped.
func (h *Handler) isInVia(line []byte) bool {
	for hop := range http1.Items(line, ',') {
		if len(hop) <= len(h.via) {
			continue
		}
		if blank := bytes.IndexAny(hop, " \t"); blank >= 0 { // The protocol version precedes the name.
			name := http1.TrimBlanks(hop[blank:])
			if http1.HasPrefix(name, h.via) && (len(name) == len(h.via) || name[len(h.via)] <= ' ') {
				return true
			}
		}
	}
	return false
}
