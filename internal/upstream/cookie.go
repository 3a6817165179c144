package upstream

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// CookieOptions configure the sticky cookie that the gateway sets itself.
type CookieOptions struct {
	Name        string        // "" turns the cookie off
	Path        string        // "" means /
	Domain      string        // "" makes a host-only cookie
	TTL         time.Duration // 0 makes a session cookie
	Secure      CookieSecurity
	HTTPOnly    bool
	SameSite    http.SameSite // 0 means None for a Secure cookie, and otherwise no attribute
	Partitioned bool
	// Keys are the secrets for the cookie's value, newest first. The first one encrypts, and all are tried for
	// decryption. If there are none, the key is derived from the cookie's name alone.
	Keys [][]byte
}

// A CookieSecurity says when a cookie has the attribute Secure.
type CookieSecurity uint8

// The values of CookieSecurity.
const (
	SecureOverTLS CookieSecurity = iota // for clients that use TLS, with the gateway or with a trusted proxy
	AlwaysSecure
	NeverSecure
)

// A Cookie reads and writes the gateway's own sticky cookie. It is immutable, and a nil Cookie matches no name.
//
// The value is [session.StickyCookiePrefix] followed by one AES block in hexadecimal:
//
//	endpoint ID (8 bytes) | Unix time of issue (4 bytes) | zeros (4 bytes)
//
// The zeros reveal a wrong key or a forgery. The cipher's key depends only on the cookie's name and the secret, so all
// services, members and releases that share both can read the cookie.
type Cookie struct {
	o       CookieOptions
	ciphers []cipher.Block
}

// A cookieValue is the decrypted content of a sticky cookie.
type cookieValue struct {
	endpoint  uint64
	issued    uint32 // Unix seconds
	hasOldKey bool
}

// maxCookieValues limits how many cookies of the same name are decrypted for one request.
const maxCookieValues = 8

// NewCookie returns the cookie that o describes, or nil if o has no name.
func NewCookie(o CookieOptions) *Cookie {
	if o.Name == "" {
		return nil
	}
	c, secrets := &Cookie{o: o}, o.Keys
	if len(secrets) == 0 {
		secrets = [][]byte{nil}
	}
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte("kz-sticky-cookie-1 " + o.Name))
		block, _ := aes.NewCipher(mac.Sum(nil)) // cannot fail, since the key has 32 bytes
		c.ciphers = append(c.ciphers, block)
	}
	return c
}

// HasName reports whether name is the name of the sticky cookie. It is false if c is nil.
func (c *Cookie) HasName(name []byte) bool { return c != nil && string(name) == c.o.Name }

// IsSetBy reports whether the response header f sets a cookie with the name of c, which would overwrite it.
func (c *Cookie) IsSetBy(f http1.Field) bool {
	if c == nil || !http1.EqualFold(f.Name, "Set-Cookie") {
		return false
	}
	name, _, _ := splitSetCookie(f.Value)
	return c.HasName(name)
}

// header returns the value of a Set-Cookie header that sets the cookie to v.
func (c *Cookie) header(v cookieValue, overTLS bool) []byte {
	o := &c.o
	cookie := http.Cookie{
		Name: o.Name, Value: c.seal(v), Path: cmp.Or(o.Path, "/"), Domain: o.Domain, MaxAge: int(o.TTL / time.Second),
		HttpOnly: o.HTTPOnly, SameSite: o.SameSite, Partitioned: o.Partitioned,
		Secure: o.Secure == AlwaysSecure || o.Secure == SecureOverTLS && overTLS,
	}
	if cookie.Secure && cookie.SameSite == 0 {
		cookie.SameSite = http.SameSiteNoneMode
	}
	return []byte(cookie.String())
}

func (c *Cookie) seal(v cookieValue) string {
	block := make([]byte, aes.BlockSize)
	binary.BigEndian.PutUint64(block, v.endpoint)
	binary.BigEndian.PutUint32(block[8:], v.issued)
	c.ciphers[0].Encrypt(block, block)
	return session.StickyCookiePrefix + hex.EncodeToString(block)
}

// open decrypts a cookie value. It reports false unless text was encrypted with one of the keys.
func (c *Cookie) open(text []byte) (v cookieValue, ok bool) {
	if !session.IsStickyCookie(text) {
		return v, false
	}
	block := make([]byte, aes.BlockSize)
	for i, key := range c.ciphers {
		if _, err := hex.Decode(block, text[len(session.StickyCookiePrefix):]); err != nil {
			break
		}
		key.Decrypt(block, block)
		if binary.BigEndian.Uint32(block[12:]) == 0 {
			return cookieValue{binary.BigEndian.Uint64(block), binary.BigEndian.Uint32(block[8:]), i > 0}, true
		}
	}
	return v, false
}

// values yields the valid cookies among the header fields of a request. A browser sends several if they differ in Path
// or Domain.
func (c *Cookie) values(fields []http1.Field) iter.Seq[cookieValue] {
	return func(yield func(cookieValue) bool) {
		seen := 0
		for _, f := range fields {
			if !http1.EqualFold(f.Name, "Cookie") {
				continue
			}
			for pair := range http1.Items(f.Value, ';') {
				name, text, _ := bytes.Cut(pair, []byte("="))
				if !c.HasName(http1.TrimBlanks(name)) {
					continue
				}
				if seen++; seen > maxCookieValues {
					return
				}
				if v, ok := c.open(http1.TrimBlanks(text)); ok && !yield(v) {
					return
				}
			}
		}
	}
}

// coversPath reports whether browsers send the cookie with a request for path (RFC 6265 §5.1.4).
func (c *Cookie) coversPath(path []byte) bool {
	own := c.o.Path
	rest, hasPrefix := bytes.CutPrefix(path, []byte(own))
	return own == "" || hasPrefix && (len(rest) == 0 || rest[0] == '/' || own[len(own)-1] == '/')
}

// mayNeedRefresh reports whether a valid cookie may ever need a refresh, because it has a TTL or keys are being
// rotated.
func (c *Cookie) mayNeedRefresh() bool { return c.o.TTL > 0 || len(c.ciphers) > 1 }

// needsRefresh reports whether the cookie v should be issued again, because it uses an old key or half its TTL has
// passed.
func (c *Cookie) needsRefresh(v cookieValue) bool {
	return v.hasOldKey || c.o.TTL > 0 && time.Since(time.Unix(int64(v.issued), 0)) > c.o.TTL/2
}

// splitSetCookie splits the value of a Set-Cookie header. attributes is empty, or starts with a semicolon.
func splitSetCookie(setCookie []byte) (name, value, attributes []byte) {
	pair, _, _ := bytes.Cut(setCookie, []byte(";"))
	name, value, _ = bytes.Cut(pair, []byte("="))
	return bytes.TrimSpace(name), bytes.TrimSpace(value), setCookie[len(pair):]
}

// With Options.Cookie, the pool's policy picks the endpoint for a new client, and the gateway's own cookie then pins
// the client there. A pinned client keeps its endpoint under the same rules as with the policy Hash. When it has to
// move, the pool's policy picks again.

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

// cookieOf returns the client's sticky cookie, or the zero value. If there are several, it returns the newest one that
// names an endpoint of the pool. The others are left over from another Path or Domain, or belong to another service.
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

// A CookieRequest holds the properties of a request from which [Lease.IssueCookie] decides whether to set the sticky
// cookie.
type CookieRequest struct {
	OverTLS bool
	IsDue   bool // the client's cookie needs a refresh, even if its backend stays the same
	// IsOutsidePath is true if the request is outside the cookie's Path. A browser does not send the cookie then, so
	// setting a new one could overwrite it and move the client's session.
	IsOutsidePath bool
}

// CookieRequestOf returns the properties of the request c that [Lease.IssueCookie] needs when the response arrives. The
// pool must have a sticky cookie.
func (p *Pool) CookieRequestOf(c *session.Request) CookieRequest {
	cookie := p.o.Cookie
	return CookieRequest{
		OverTLS:       c.Secure,
		IsDue:         cookie.mayNeedRefresh() && cookie.needsRefresh(p.cookieOf(c)),
		IsOutsidePath: !cookie.coversPath(c.Path),
	}
}

// IssueCookie pins the client to the leased endpoint, and returns the value of the Set-Cookie header for that. It
// returns nil if the pool has no sticky cookie, or if the response need not set it.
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
func (p *Pool) searchPinned(r *resolution, l *Lease) (c picker, stays bool) {
	c = picker{pool: p, from: r, lease: *l, policy: Hash}
	c.search()
	return c, c.best.isPinned()
}

// isPinned reports whether the candidate is the endpoint of the client's sticky session.
func (c *candidate) isPinned() bool {
	return c.endpoint != nil && (c.tier == pinned || c.tier == pinnedDown)
}

// hasStickyClients reports whether some clients of the pool must reach one particular endpoint.
func (p *Pool) hasStickyClients() bool { return p.o.Policy == Hash || p.o.Cookie != nil }

// pinsSessions reports whether a cookie or a session header names the endpoint of a client.
func (p *Pool) pinsSessions() bool { return p.hasStickyClients() && !p.RoutesByHashOnly() }
