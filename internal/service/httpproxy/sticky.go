package httpproxy

import (
	"bytes"
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// affinityCookie returns the Set-Cookie value that pins the client to this connection's endpoint if setCookie starts a
// session, and otherwise nil.
func (c *connection) affinityCookie(setCookie []byte) []byte {
	if c.redirect != nil {
		return nil
	}
	return c.lease.AffinityCookieFor(setCookie)
}

// failoverCookie returns the Set-Cookie value that pins a client to this connection's endpoint after a failover, and
// otherwise nil. The cookie applies only to the current session, so its long lifetime and wide path are harmless.
func (c *connection) failoverCookie() []byte {
	if c.redirect != nil {
		return nil
	}
	cookie := c.lease.FailoverCookie()
	if cookie == "" {
		return nil
	}
	a := &c.handler.accept
	cookie += "; Path=" + cmp.Or(strings.TrimSuffix(a.path, "/"), "/") + "; Max-Age=2592000; HttpOnly"
	if c.isOverTLS() {
		cookie += "; Secure; SameSite=None"
	}
	return []byte(cookie)
}

// pinSession encodes this connection's endpoint into the session ID header of a response, so that later requests return
// to it.
func (c *connection) pinSession(fields []http1.Field) {
	sticky := &c.h.o.Upstream.Sticky
	if sticky.SessionHeader == "" {
		return
	}
	addr := c.lease.Endpoint().Addr
	if c.redirect != nil {
		addr = c.redirect.addrs[0]
	}
	for i, f := range fields {
		fields[i].Value = sticky.ForClient(f, addr)
	}
}

// issueCookie returns the Set-Cookie value of the gateway's own sticky cookie, or nil if the client needs none. After a
// redirect, it names the backend that got the client's request.
func (c *connection) issueCookie() []byte {
	if c.redirect != nil {
		return c.redirect.cookie
	}
	r := c.req.cookie
	r.OverTLS = c.isOverTLS()
	return c.lease.IssueCookie(r)
}

// isOverTLS reports whether the client uses TLS, with the gateway or with a trusted proxy. The snapshot of an earlier
// release does not say so, which leaves only the accept.
func (c *connection) isOverTLS() bool {
	return c.req.cookie.OverTLS || c.handler.accept.scheme == "https"
}

// withStickyCookie adds the gateway's own sticky cookie to the fields of a response, if the client needs it.
func (c *connection) withStickyCookie(status int, fields []http1.Field) []http1.Field {
	fields = slices.DeleteFunc(fields, c.h.upstreams.DropsHeader)
	isInterim := status < http.StatusOK && status != http.StatusSwitchingProtocols
	if isInterim || c.rc == nil { // For a WebSocket handshake, package proxy sets the cookie.
		return fields
	}
	cookie := c.issueCookie()
	if cookie == nil {
		return fields
	}
	if status != http.StatusSwitchingProtocols {
		fields = keepFromSharedCaches(status, fields)
	}
	return append(fields, http1.Field{Name: []byte("Set-Cookie"), Value: cookie})
}

// cacheDirective matches one directive of Cache-Control, whose quoted argument may contain commas (RFC 9111 §5.2).
var cacheDirective = regexp.MustCompile(`(?:[^\s,"]|"[^"]*")+`)

// keepFromSharedCaches marks a response with a sticky cookie as private, because a shared cache would pin all its
// clients to one backend. Cache directives for browsers are kept.
//
// The Cache-Control of a 304 replaces the stored one (RFC 9111 §3.2). If the backend has sent none, the stored one is
// unknown, and only no-cache is sure not to weaken it.
func keepFromSharedCaches(status int, fields []http1.Field) []http1.Field {
	control, directives := []byte("private"), cacheDirective.FindAll(http1.JoinLines(fields, "Cache-Control"), -1)
	if status == http.StatusNotModified && len(directives) == 0 {
		control = append(control, ", no-cache"...)
	}
	for _, directive := range directives {
		name, _, _ := bytes.Cut(directive, []byte("="))
		if !http1.IsOneOf(name, "public", "private", "s-maxage") {
			control = append(append(control, ", "...), directive...)
		}
	}
	fields = slices.DeleteFunc(fields, func(f http1.Field) bool {
		return http1.EqualFold(f.Name, "Cache-Control") || http1.OverridesCacheControl(f)
	})
	return append(fields, http1.Field{Name: []byte("Cache-Control"), Value: control})
}
