package httpproxy

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// fail fills in the response for a backend that has failed with err.
func (h *Handler) fail(rc loophttp.RequestContext, err error) {
	r, status := rc.Reply(), outage.Status(err)
	h.o.Outcomes.Respond(loophttp.OriginOf(rc), status)
	if h.o.CompatErrors {
		status = http.StatusGatewayTimeout
	}
	if status == http.StatusServiceUnavailable {
		r.Add([]byte("Retry-After"), []byte("1"))
	}
	h.o.Failures.Count(status, err)
	r.Fail(status, "")
}

// responseFields returns the header fields of r for the client, with Location and cookies rewritten. They are valid
// until the next call on this loop.
func (s *acceptHandler) responseFields(c *connection, r *http1.Response) []http1.Field {
	listed, fields, sized := r.ConnectionOptions(), c.pool.fields[:0], false
	if len(listed) > 0 && (r.Status == 101 || r.Status == 426) {
		listed = nil // Connection lists Upgrade here, which the client must get too.
	}
	for _, f := range r.Headers() {
		switch len(f.Name) {
		case len("Location"):
			if c.backend.location && http1.EqualFold(f.Name, "Location") {
				f.Value = []byte(s.mapURL(c, string(f.Value)))
			}
		case len("Content-Location"):
			if c.backend.location && http1.EqualFold(f.Name, "Content-Location") {
				f.Value = []byte(s.hideBackend(c, string(f.Value)))
			}
		case len("Set-Cookie"):
			if !http1.EqualFold(f.Name, "Set-Cookie") {
				break
			}
			if c.backend.rewritesCookies() {
				f.Value = []byte(c.backend.mapCookie(string(f.Value), s.accept.calledBy(string(c.host))))
			}
			if affinity := c.affinityCookie(f.Value); affinity != nil {
				fields = append(fields, http1.Field{Name: f.Name, Value: affinity})
			}
		case len("Upgrade"):
			if c.backend.location && http1.EqualFold(f.Name, "Refresh") {
				f.Value = []byte(mapRefresh(string(f.Value), func(to string) string { return s.mapURL(c, to) }))
			}
			if http1.EqualFold(f.Name, "Upgrade") {
				if r.Status != 426 && r.Status != 101 {
					continue
				}
				fields = append(fields, http1.Field{Name: []byte("Connection"), Value: []byte("Upgrade")}, f) // RFC 9110 §15.5.22
				continue
			}
		case len("Content-Length"):
			if http1.EqualFold(f.Name, "Content-Length") {
				if r.Chunked || sized || r.ForbidsFraming() && r.ContentLength > 0 { // RFC 9112 §6.3
					continue
				}
				sized = true
			}
		case len("Transfer-Encoding"):
			if (c.dechunk || !r.Chunked || r.ForbidsFraming()) && http1.EqualFold(f.Name, "Transfer-Encoding") {
				continue
			}
		}
		if !headers.ResponseHop.Ends(f.Name, listed) {
			fields = append(fields, f)
		}
	}
	c.pinSession(fields)
	if failover := c.failoverCookie(); failover != nil && (r.Status >= 200 || r.Status == 101) {
		fields = append(fields, http1.Field{Name: []byte("Set-Cookie"), Value: failover})
	}
	c.pool.fields = c.editResponse(r, fields)
	if c.h.o.Upstream.Cookie != nil {
		c.pool.fields = c.withStickyCookie(r.Status, c.pool.fields)
	}
	if c.req.hints.Root {
		s.watchRoot(c, r.Status, c.pool.fields)
	}
	return c.pool.fields
}

// mapURL rewrites the redirect target to, from the response on c, into the client's URL space.
func (s *acceptHandler) mapURL(c *connection, to string) string {
	return s.h.mapLocation(c.backend, to, s.accept.calledBy(string(c.host)), string(c.public), c.req.hints)
}

// hideBackend rewrites a URL that names a backend, as mapURL does. It leaves paths and other URLs unchanged.
func (s *acceptHandler) hideBackend(c *connection, to string) string {
	if isPathAbsolute(to) {
		return to
	}
	return s.h.mapLocation(c.backend, to, s.accept.calledBy(string(c.host)), "", c.req.hints)
}

// idleTimeoutOf returns how long the connection of r may stay idle. If the backend has announced a timeout of its own,
// the result is safely below that.
func (h *Handler) idleTimeoutOf(r *http1.Response) (timeout time.Duration, announced bool) {
	line, ok := r.Header("Keep-Alive")
	if !ok {
		return h.o.KeepAliveTimeout, false
	}
	for param := range bytes.SplitSeq(line, []byte{','}) {
		name, value, _ := bytes.Cut(bytes.TrimSpace(param), []byte{'='})
		if !http1.EqualFold(name, "timeout") {
			continue
		}
		if seconds, err := strconv.Atoi(string(value)); err == nil {
			return max(min(h.o.KeepAliveTimeout, time.Duration(seconds)*time.Second-time.Second), time.Second/2), true
		}
	}
	return h.o.KeepAliveTimeout, false
}
