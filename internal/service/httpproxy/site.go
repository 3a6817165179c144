package httpproxy

import (
	"bytes"
	"errors"
	"net/http"
	"net/url"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A site is the proxy as clients reach it by one accept URI.
type site struct {
	h      *Handler
	accept accept
}

// At returns the site of an accept URI, http or https. neighbors, which may be nil, returns the escaped paths of the
// gateway's other accepts with the same host and port that may cover a path, to which a backend redirects. At must be called
// before h serves a client.
func (h *Handler) At(u *url.URL, neighbors func(path string) []string) httpsite.Site {
	a := newAccept(u)
	a.neighbors = neighbors
	for i := range h.backends {
		a.isMapped = a.isMapped || h.backends[i].base != a.path
	}
	s := &site{h, a}
	h.sites = append(h.sites, s)
	return s
}

// Visit implements [httpsite.Site].
func (s *site) Visit(v httpsite.Visit) httpsite.Visitor { return s.serve(v, v) }

// Subrequest is Visit, at the first site of h, for the gateway's own GET without a body. It returns nil if that fails at once.
func (h *Handler) Subrequest(v httpsite.Requester) httpsite.Visitor { return h.sites[0].serve(v, nil) }

func (s *site) serve(v httpsite.Requester, visit httpsite.Visit) httpsite.Visitor {
	h, w, r := s.h, v.Worker(), v.Request().Head
	if status := s.refuses(v, r); status != 0 {
		if visit != nil {
			visit.Reply().Fail(status, "")
		}
		return nil
	}
	if h.o.BufferBytes > 0 && s.shouldBuffer(visit, r) {
		return s.beginBuffering(visit, r)
	}
	c, err := s.take(v, s.newLease(v, visit == nil))
	if err != nil && !errors.Is(err, upstream.ErrBusy) {
		c.lease.CountUnserved(err)
		if visit != nil {
			w.LogBackend(v, upstream.Unserved(err))
			h.fail(visit, err)
		}
		return nil
	}
	c.begin(s, v, visit, r)
	v.SetVisitor(visitor{c}) // which releases the lease if a panic ends the request
	w.Out = s.appendRequest(w.Out[:0], c, r)
	c.logAttempt(nil)
	if (h.o.Redirects > 0 || len(h.o.Upstream.RetryStatus) > 0) && !r.HasBody() {
		c.requestHead = append(c.requestHead, w.Out...)
	}
	if c.connected {
		c.writeRequest(w.Out)
		c.armTimeout()
		return visitor{c}
	}
	c.early = buffers.Clone(w.Out)
	if err == nil {
		c.attempt().Proceed(nil)
	} else {
		c.attempt().Continue(err)
	}
	return visitor{c}
}

// refuses gives the status for a request that is not for any back end, or 0.
func (s *site) refuses(v httpsite.Requester, r *http1.Request) int {
	if string(v.Request().Method) == http.MethodConnect {
		return http.StatusMethodNotAllowed
	}
	looped := false
	r.Each("Via", func(value []byte) bool {
		looped = s.h.named(value)
		return !looped
	})
	if looped {
		return http.StatusLoopDetected
	}
	return 0
}

// named reports whether a Via line has our name: the request has been here before.
func (h *Handler) named(line []byte) bool {
	for hop := range http1.Items(line, ',') {
		if len(hop) <= len(h.via) {
			continue
		}
		if blank := bytes.IndexAny(hop, " \t"); blank >= 0 { // the protocol stands before the name
			name := http1.TrimBlanks(hop[blank:])
			if http1.HasPrefix(name, h.via) && (len(name) == len(h.via) || name[len(h.via)] <= ' ') {
				return true
			}
		}
	}
	return false
}
