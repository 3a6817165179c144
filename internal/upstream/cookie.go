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
	"math/rand/v2"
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
//	endpoint ID (8 bytes) | set by a backup (1 bit) | Unix time of issue (31 bits) | zeros (4 bytes)
//
// The zeros reveal a wrong key or a forgery. The cipher's key depends only on the cookie's name and the secret, so all
// services, members and releases that share both can read the cookie. The block has no room to tell apart the users of
// one second, so the case of the digits is random; see [userCount].
type Cookie struct {
	o       CookieOptions
	ciphers []cipher.Block
}

// A cookieValue is the decrypted content of a sticky cookie.
type cookieValue struct {
	endpoint  uint64
	issued    uint32 // Unix seconds, modulo backupBit
	onBackup  bool   // see Request.OnBackup
	hasOldKey bool
	user      uint64 // a hash of the cookie's text
}

// backupBit is the bit beside the time of issue that marks a cookie which a backup has set.
const backupBit = 1 << 31

// ageAt returns the seconds from the issue of v to a Unix time, as a signed difference of 31 bits.
func (v cookieValue) ageAt(unix uint32) int32 { return int32((unix-v.issued)<<1) >> 1 }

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

// header returns the value of a Set-Cookie header that sets the cookie to v.
func (c *Cookie) header(v cookieValue, overTLS bool) []byte {
	o := &c.o
	cookie := http.Cookie{
		Name: o.Name, Value: randomCase(c.seal(v)), Path: cmp.Or(o.Path, "/"), Domain: o.Domain, MaxAge: int(o.TTL / time.Second),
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
	stamp := v.issued % backupBit
	if v.onBackup {
		stamp |= backupBit
	}
	binary.BigEndian.PutUint32(block[8:], stamp)
	c.ciphers[0].Encrypt(block, block)
	return session.StickyCookiePrefix + hex.EncodeToString(block)
}

// randomCase returns a sealed value with each of its hexadecimal letters in a random case.
func randomCase(value string) string {
	text, bits := []byte(value), rand.Uint64()
	for i := len(session.StickyCookiePrefix); i < len(text); i++ {
		if text[i] >= 'a' && bits>>i&1 == 1 {
			text[i] -= 'a' - 'A'
		}
	}
	return string(text)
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
			stamp := binary.BigEndian.Uint32(block[8:])
			return cookieValue{
				endpoint: binary.BigEndian.Uint64(block), issued: stamp % backupBit, onBackup: stamp >= backupBit,
				hasOldKey: i > 0, user: hashKey(text),
			}, true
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
			for pair := range http1.JoinedCookies(f.Value) {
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
	return v.hasOldKey || c.o.TTL > 0 && float64(v.ageAt(uint32(time.Now().Unix()))) >= c.o.TTL.Seconds()/2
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
	user := r.Key
	if p.o.Cookie != nil {
		v := p.cookieOf(c)
		r.Pin, r.OnBackup, user = v.endpoint, v.onBackup, v.user
	}
	if r.Pin != 0 && !r.NewSession {
		if e := p.current().withID(r.Pin); e != nil {
			e.users.add(user)
		}
	}
	return r
}

// cookieOf returns the client's sticky cookie, or the zero value. If there are several, it returns the newest one that
// names an endpoint of the pool. The others are left over from another Path or Domain, or belong to another service.
func (p *Pool) cookieOf(c *session.Request) (best cookieValue) {
	isOurs := func(v cookieValue) bool { return p.current().withID(v.endpoint) != nil }
	for v := range p.o.Cookie.values(c.Fields) {
		if best.endpoint == 0 || isOurs(v) && (best.ageAt(v.issued) > 0 || !isOurs(best)) {
			best = v
		}
	}
	return best
}

// withID returns the candidate that a pin names, or nil.
func (r *resolution) withID(id uint64) *Endpoint {
	if r.index != nil {
		if found := r.index.byID[id]; len(found) > 0 {
			return r.candidates[found[0]]
		}
	} else if i := slices.IndexFunc(r.candidates, func(e *Endpoint) bool { return e.id == id }); i >= 0 {
		return r.candidates[i]
	}
	return nil
}

// DropsHeader reports whether a backend's response header f must not reach the client, because it would overwrite the
// gateway's own sticky cookie.
func (p *Pool) DropsHeader(f http1.Field) bool {
	if p.o.Cookie == nil || !http1.EqualFold(f.Name, "Set-Cookie") {
		return false
	}
	name, _, _ := splitSetCookie(f.Value)
	if !p.o.Cookie.HasName(name) {
		return false
	}
	p.warnOfNameClash(name, "give kz:connect.cookie another name in one of the two")
	return true
}

// warnOfNameClash logs, once for each configuration, that a backend sets a cookie in which this pool keeps its pins. A
// browser stores only one of the two, so a second tier of proxies loses its sticky sessions.
func (p *Pool) warnOfNameClash(name []byte, remedy string) {
	if !p.hasNameClash.Swap(true) {
		p.log.Warn("backend set the gateway's sticky cookie", "cookie", string(name),
			"reason", "the backend, such as a second proxy, uses the same cookie name, and does not get its value back", "remedy", remedy)
	}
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
	if c == nil || r.IsOutsidePath {
		return nil
	}
	onBackup := l.endpoint.standsInFor(l)
	if l.pin == l.endpoint.id && l.session.isOnBackup() == onBackup && !r.IsDue {
		return nil
	}
	l.pin, l.session = l.endpoint.id, flagsOf(false, onBackup)
	return c.header(cookieValue{endpoint: l.pin, issued: uint32(time.Now().Unix()), onBackup: onBackup}, r.OverTLS)
}

// standsInFor reports whether e serves the client of l only as a backup. It does not if the client was pinned to e
// while e still had a weight, as in a blue-green deploy.
func (e *Endpoint) standsInFor(l *Lease) bool {
	return e.Backend.isBackup() && (l.pin != e.id || l.session.isOnBackup() || l.session.isNew())
}

// isBackup reports whether b has the weight 0. A backend that a reload has removed has no weight at all.
func (b *Backend) isBackup() bool { return b.weight == 0 && b.Index >= 0 }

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
	return c.endpoint != nil && (c.tier == pinned || c.tier == pinnedBackup || c.tier == pinnedDown)
}

// hasStickyClients reports whether some clients of the pool must reach one particular endpoint.
func (p *Pool) hasStickyClients() bool { return p.o.Policy == Hash || p.o.Cookie != nil }

// pinsSessions reports whether a cookie or a session header names the endpoint of a client.
func (p *Pool) pinsSessions() bool { return p.hasStickyClients() && !p.RoutesByHashOnly() }
