package httpproxy

import (
	"bytes"
	"cmp"
	"net/netip"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// schemes maps the schemes of redirects that are followed to those of HTTP. Balancers redirect to ws and wss.
var schemes = map[string]string{"http": "http", "https": "https", "ws": "http", "wss": "https"}

// A redirect is a backend's redirect that the proxy follows on behalf of the client.
type redirect struct {
	to    *url.URL
	from  netip.AddrPort   // from is the server that sent the redirect, or zero. It is tried first if the target resolves to it.
	count int              // count is the number of redirects followed for the request, including this one.
	addrs []netip.AddrPort // addrs has the address being dialed, and then those not yet tried.
	path  session.Path

	cookie []byte // cookie is the Set-Cookie value of the gateway's own sticky cookie, or nil.
}

// followRedirect follows r if it is a redirect, and reports whether it did. A redirect goes to the client instead if it
// exceeds the limit, needs the request body again, sets a cookie, or has a scheme other than HTTP or WebSocket.
func (c *connection) followRedirect(r *http1.Response) bool {
	location, found := r.Header("Location")
	count := 0
	if c.redirect != nil {
		count = c.redirect.count
	}
	if !found || len(c.requestHead) == 0 || count >= c.h.o.Redirects || r.Status < 301 || r.Status > 308 || r.Status == 304 || r.Count("Set-Cookie") > 0 {
		return false
	}
	if r.Status < 307 && !bytes.HasPrefix(c.requestHead, []byte("GET ")) && !c.req.head { // Such a redirect may change the method.
		return false
	}
	from := c.requestURL()
	to, err := from.Parse(string(location))
	if err != nil || schemes[to.Scheme] == "" || to.Host == "" {
		return false
	}
	to.Scheme, to.Fragment = schemes[to.Scheme], ""
	next := &connection{h: c.h, pool: c.pool, w: c.w, backend: c.backend, lease: c.h.upstreams.NewLease(upstream.Request{})}
	next.exchange = exchange{
		requester: c.requester, rc: c.rc, handler: c.handler, host: c.host, public: c.public, req: c.req, requestSent: c.requestSent,
		redirect: &redirect{to: to, count: count + 1}, requestHead: c.redirectedHead(to), early: buffers.Get(0),
	}
	next.redirect.cookie = c.issueCookie()
	if to.String() != from.String() {
		next.redirect.from = c.serverAddr()
	}
	c.close()
	next.requester.SetRequestHandler(requestHandler{next})
	next.resolveRedirect()
	return true
}

// serverAddr returns the address of the server that has the request in flight, or zero if that is not known.
func (c *connection) serverAddr() netip.AddrPort {
	switch {
	case c.redirect == nil:
		return c.lease.Endpoint().Addr
	case len(c.redirect.addrs) > 0:
		return c.redirect.addrs[0]
	}
	return netip.AddrPort{}
}

// resolveRedirect looks up where the redirect leads, and sends the request there.
func (c *connection) resolveRedirect() {
	c.h.o.ResolveRedirect(c.w, c.redirect.from, c.redirect.to, func(addrs []netip.AddrPort, path session.Path, err error) {
		switch {
		case c.requester == nil: // The client has disconnected.
		case err != nil || len(addrs) == 0:
			err = cmp.Or(err, outage.ErrUnknownName)
			c.fail(err)
		default:
			c.redirect.addrs, c.redirect.path = addrs, path
			c.early = buffers.Set(c.early, c.requestHead)
			c.Dial()
		}
	})
}

// requestURL returns the URL that the request in flight was sent to.
func (c *connection) requestURL() *url.URL {
	if c.redirect != nil {
		return c.redirect.to
	}
	var r http1.Request
	_, _ = r.Parse(c.requestHead, noLimits)
	u, err := c.backend.Connect.Parse(string(r.Target))
	if err != nil {
		return c.backend.Connect
	}
	return u
}

// redirectedHead returns the request head for the target of a redirect, without credentials if it leaves the host or
// TLS.
func (c *connection) redirectedHead(to *url.URL) []byte {
	var r http1.Request
	_, _ = r.Parse(c.requestHead, noLimits)
	away := leavesOrigin(c.backend.Connect, to)
	return appendHead(nil, &r, to.RequestURI(), to.Host, func(name []byte) bool {
		return away && (http1.IsOneOf(name, "Authorization", "Cookie", "Proxy-Authorization") || http1.IsOneOf(name, c.h.o.Identity...) || c.h.o.Request.Drops(name))
	})
}

// leavesOrigin reports whether a redirect leads to another host, or from HTTPS to HTTP.
func leavesOrigin(from, to *url.URL) bool {
	return !strings.EqualFold(from.Hostname(), to.Hostname()) || from.Scheme == "https" && to.Scheme != "https"
}
