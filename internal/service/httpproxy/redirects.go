package httpproxy

import (
	"bytes"
	"net/netip"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// schemes are those that are followed, by what they are called here: balancers write ws.
var schemes = map[string]string{"http": "http", "https": "https", "ws": "http", "wss": "https"}

// A redirect is one that is followed for a client.
type redirect struct {
	to    *url.URL
	count int              // with those before it
	addrs []netip.AddrPort // the one that is dialled, then those not yet tried
	over  session.TLS
}

// follow asks where an answer leads if that is a redirect to be followed. The last answer is the
// client's, whatever it is; so is a redirect that asks for content again, sets a cookie, which the
// client has to keep, or leads to an application.
func (c *connection) follow(r *http1.Response) bool {
	location, found := r.Header("Location")
	count := 0
	if c.redirect != nil {
		count = c.redirect.count
	}
	if !found || len(c.kept) == 0 || count >= c.h.o.Redirects || r.Status < 301 || r.Status > 308 || r.Status == 304 || r.Count("Set-Cookie") > 0 {
		return false
	}
	if r.Status < 307 && !bytes.HasPrefix(c.kept, []byte("GET ")) && !c.asked.head { // it may want another method
		return false
	}
	from := c.from()
	to, err := from.Parse(string(location))
	if err != nil || schemes[to.Scheme] == "" || to.Host == "" {
		return false
	}
	to.Scheme, to.Fragment = schemes[to.Scheme], ""
	next := &connection{
		h: c.h, pool: c.pool, w: c.w, back: c.back, v: c.v, site: c.site, host: c.host, public: c.public, asked: c.asked, requestSent: c.requestSent,
		redirect: &redirect{to: to, count: count + 1}, kept: c.redirected(to), early: buffers.Get(0),
		lease: c.h.upstreams.NewLease(upstream.Request{}),
	}
	c.v = nil
	c.leave()
	next.v.Instead(visitor{next})
	next.resolveRedirect()
	return true
}

// resolveRedirect looks up where the redirect leads, and sends the request there.
func (c *connection) resolveRedirect() {
	c.h.o.Elsewhere(c.w, c.redirect.to, func(addrs []netip.AddrPort, over session.TLS, err error) {
		switch {
		case c.v == nil: // the client has gone
		case err != nil || len(addrs) == 0:
			if err == nil {
				err = outage.ErrUnknownName
			}
			c.fail(err)
		default:
			c.redirect.addrs, c.redirect.over = addrs, over
			c.early = buffers.Set(c.early, c.kept)
			c.dial()
		}
	})
}

// from is what the request under way was sent to.
func (c *connection) from() *url.URL {
	if c.redirect != nil {
		return c.redirect.to
	}
	var r http1.Request
	_, _ = r.Parse(c.kept, noLimits)
	u, err := c.back.Connect.Parse(string(r.Target))
	if err != nil {
		return c.back.Connect
	}
	return u
}

// redirected is the head of the request for another address. The back end's own is nobody's business.
func (c *connection) redirected(to *url.URL) []byte {
	var r http1.Request
	_, _ = r.Parse(c.kept, noLimits)
	away := leaves(c.back.Connect, to)
	return appendHead(nil, &r, to.RequestURI(), to.Host, func(name []byte) bool {
		return away && (http1.IsOneOf(name, "Authorization", "Cookie", "Proxy-Authorization") || c.h.o.Request.Drops(name))
	})
}

// leaves reports whether a redirect leads to another host, or out of TLS, where nobody is to learn
// who the client is.
func leaves(from, to *url.URL) bool {
	return !strings.EqualFold(from.Hostname(), to.Hostname()) || from.Scheme == "https" && to.Scheme != "https"
}
