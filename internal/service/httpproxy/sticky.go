package httpproxy

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/upstream"
)

// affinityCookie returns the Set-Cookie value that pins the client to this connection's endpoint if setCookie starts a
// session, and otherwise nil. It copies the attributes, so that both cookies have the same scope and lifetime:
//
//	Set-Cookie: JSESSIONID-at=9e3779b97f4a7c15; Path=/shop; Secure; HttpOnly
//	Set-Cookie: JSESSIONID=8F3A0C; Path=/shop; Secure; HttpOnly
func (c *connection) affinityCookie(setCookie []byte) []byte {
	o := &c.h.o.Upstream
	if o.Policy != upstream.Hash || o.Sticky.Cookie == "" || c.redirect != nil {
		return nil
	}
	pair, _, _ := bytes.Cut(setCookie, []byte{';'})
	name, _, _ := bytes.Cut(pair, []byte{'='})
	if string(bytes.TrimSpace(name)) != o.Sticky.Cookie {
		return nil
	}
	return append([]byte(c.lease.AffinityCookie()), setCookie[len(pair):]...)
}

// failoverCookie returns the Set-Cookie value that keeps a client on this connection's endpoint after it has moved
// here, and otherwise nil. The cookie only applies to the present session, so it may outlive that and reach further.
func (c *connection) failoverCookie() []byte {
	if c.redirect != nil {
		return nil
	}
	cookie := c.lease.FailoverCookie()
	if cookie == "" {
		return nil
	}
	a := &c.site.accept
	cookie += "; Path=" + cmp.Or(strings.TrimSuffix(a.path, "/"), "/") + "; Max-Age=2592000; HttpOnly"
	if a.scheme == "https" {
		cookie += "; Secure; SameSite=None"
	}
	return []byte(cookie)
}

// pinSession adds this connection's endpoint to a session ID among the fields of a response.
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
