package upstream

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// With Options.Cookie, the pool's policy places a new client, and the gateway's own cookie then pins it to that
// endpoint. A pinned client stays by the rules of the policy Hash. Once it has to move, the pool's policy places it again.

// RequestOf returns the routing parameters for the request c from the client at addr.
func (p *Pool) RequestOf(addr netip.Addr, c *session.Request) (r Request) {
	if p.o.Policy == Hash {
		r = p.o.Sticky.RequestOf(addr, c)
	}
	if p.o.Cookie != nil {
		r.Pin = p.cookieOf(c).endpoint
	}
	return r
}

// cookieOf returns the client's cookie, or the zero value. Of several, the newest that names one of the pool's endpoints
// counts: the others are left over from another Path or Domain, or belong to another service.
func (p *Pool) cookieOf(c *session.Request) (best cookieValue) {
	for v := range p.o.Cookie.values(c.Fields) {
		if best.endpoint == 0 || p.hasEndpoint(v.endpoint) && (v.issued > best.issued || !p.hasEndpoint(best.endpoint)) {
			best = v
		}
	}
	return best
}

func (p *Pool) hasEndpoint(id uint64) bool {
	return slices.ContainsFunc(p.current().candidates, func(e *Endpoint) bool { return e.id == id })
}

// A CookieRequest is what [Lease.IssueCookie] has to know of a request.
type CookieRequest struct {
	OverTLS bool
	IsDue   bool // the client's cookie is set again even if its backend stays the same
	// IsOutsidePath says that a browser has withheld the cookie if it has one, so a new one could move its session.
	IsOutsidePath bool
}

// CookieRequestOf returns what to remember of c until its response. The pool must have a cookie.
func (p *Pool) CookieRequestOf(c *session.Request) CookieRequest {
	cookie := p.o.Cookie
	return CookieRequest{
		OverTLS:       c.Secure,
		IsDue:         cookie.canAge() && cookie.isDue(p.cookieOf(c)),
		IsOutsidePath: !cookie.coversPath(c.Path),
	}
}

// IssueCookie pins the client to the leased endpoint, and returns the value of the Set-Cookie header that says so. It
// returns nil if the pool has no cookie, or if the request needs none.
func (l *Lease) IssueCookie(r CookieRequest) []byte {
	c := l.pool.o.Cookie
	if c == nil || r.IsOutsidePath || l.pin == l.endpoint.id && !r.IsDue {
		return nil
	}
	l.pin = l.endpoint.id
	return c.header(cookieValue{endpoint: l.pin, issued: uint32(time.Now().Unix())}, r.OverTLS)
}

// hasCookie reports whether the gateway's own cookie pins the client.
func (l *Lease) hasCookie() bool { return l.pin != 0 && l.pool.o.Cookie != nil }

// searchPinned looks in r for the endpoint that the cookie of l names, and reports whether the client stays there.
func (p *Pool) searchPinned(r *resolution, l *Lease) (c choice, stays bool) {
	c = choice{pool: p, from: r, lease: *l, policy: Hash}
	c.search()
	return c, c.best.isPinned()
}

// isPinned reports whether the candidate has the client's session.
func (c *candidate) isPinned() bool {
	return c.endpoint != nil && (c.tier == pinned || c.tier == pinnedDown)
}

// hasStickyClients reports whether some clients of the pool must reach one particular endpoint.
func (p *Pool) hasStickyClients() bool { return p.o.Policy == Hash || p.o.Cookie != nil }

// pinsSessions reports whether a cookie or a session header names the endpoint of a client.
func (p *Pool) pinsSessions() bool { return p.hasStickyClients() && !p.RoutesByHashOnly() }
