package resume

import (
	"bytes"
	"crypto/sha256"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// Credentials are digests of the headers, cookies and query parameters that identify a client to its backend. A resume
// request must repeat each name with one of its values. The check does not depend on the configuration, so a reload
// cannot change what a session requires. The digests are part of the upgrade snapshot.
type Credentials []byte

// alternative separates sets of digests in [Credentials]. A resume request must match one of the sets.
var alternative = Credentials("or alternatively")

// A digest is the hash of a credential's location and name, followed by the hash of its value.
type digest [digestLen]byte

const (
	nameHashLen    = 4
	digestLen      = nameHashLen + 12
	maxCredentials = 64  // the most credentials of one request that are recorded
	maxNameLen     = 256 // bytes of a name that are examined
	maxCookies     = 512 // cookies examined per request; browsers keep at most 180 for a site
)

// A location is the part of a request that carries a credential.
type location uint8

const (
	inHeader location = iota
	inParam
	inCookie
)

func digestOf(at location, name, value []byte) (d digest) {
	nameSum, valueSum := hashName(at, name), sha256.Sum256(value)
	copy(d[:nameHashLen], nameSum[:])
	copy(d[nameHashLen:], valueSum[:])
	return d
}

func hashName(at location, name []byte) [nameHashLen]byte {
	var buf [maxNameLen]byte
	sum := sha256.Sum256(appendLower(append(buf[:0], byte(at)), name))
	return [nameHashLen]byte(sum[:])
}

// eachPart calls fn with every part of a request that could be a credential.
func eachPart(head *http1.Request, fn func(at location, name, value []byte)) {
	for _, f := range head.Headers() {
		fn(inHeader, f.Name, f.Value)
	}
	for pair := range http1.Items(head.RawQuery, '&') {
		if name, value := splitPair(pair); len(name) > 0 {
			fn(inParam, name, value)
		}
	}
	cookies := 0
	head.Each("Cookie", func(list []byte) bool {
		for pair := range http1.Items(list, ';') {
			if cookies++; cookies > maxCookies {
				return false
			}
			if name, value := splitPair(pair); len(name) > 0 && !session.IsStickyCookie(value) {
				fn(inCookie, name, value)
			}
		}
		return true
	})
}

func splitPair(pair []byte) (name, value []byte) {
	name, value, _ = bytes.Cut(pair, []byte{'='})
	return bytes.TrimSpace(name), bytes.TrimSpace(value)
}

// Append appends the credentials that rule selects from a request. user is the name of the user that the gateway has
// authenticated, or "". For such a user, only explicitly configured credentials are recorded: [Session.Verify] compares
// the user name instead, so the client is free to refresh its token.
func (c Credentials) Append(head *http1.Request, user string, rule *mode.Credentials) Credentials {
	if !rule.Explicit && user != "" {
		return c
	}
	if rule.Any {
		return c.appendAny(head)
	}
	least := leastBoundCookie(head)
	eachPart(head, func(at location, name, value []byte) {
		if len(c) < maxCredentials*digestLen && isCredential(at, name, rule, least) {
			c = c.and(digestOf(at, name, value))
		}
	})
	return c
}

// WithCookiesOf returns c updated for the Set-Cookie headers of the first response. If a cookie in c gets a new value,
// both values are accepted. If the response deletes a cookie in c, the login cookies that it sets may replace that
// cookie. A deletion without a new login cookie counts as a logout.
func (c Credentials) WithCookiesOf(response []http1.Field) Credentials {
	var deleted, logins Credentials
	for _, f := range response {
		if len(c) == 0 || !http1.EqualFold(f.Name, "Set-Cookie") {
			continue
		}
		pair, attributes, _ := bytes.Cut(f.Value, []byte{';'})
		name, value := splitPair(pair)
		d := digestOf(inCookie, name, value)
		isBound := c.has(d[:nameHashLen])
		if len(value) == 0 || hasExpired(attributes) {
			if isBound {
				deleted = append(deleted, d[:]...)
			}
			continue
		}
		if isBound {
			c = append(c, d[:]...)
		}
		if classOf(name) == loginCookie {
			logins = append(logins, d[:]...)
		}
	}
	if len(deleted) == 0 || len(logins) == 0 {
		return c
	}
	for d := range slices.Chunk(c, digestLen) {
		if name := d[:nameHashLen]; !deleted.has(name) || logins.has(name) {
			logins = append(logins, d...)
		}
	}
	return slices.Concat(c, alternative, logins)
}

// hasExpired reports whether the attributes of a Set-Cookie delete the cookie.
func hasExpired(attributes []byte) bool {
	// Parse with a dummy name and value, because net/http rejects some that browsers accept.
	c, err := http.ParseSetCookie("a=b;" + string(attributes))
	return err == nil && (c.MaxAge < 0 || c.MaxAge == 0 && !c.Expires.IsZero() && c.Expires.Before(time.Now()))
}

// has reports whether any digest in c begins with prefix.
func (c Credentials) has(prefix []byte) bool {
	for d := range slices.Chunk(c, digestLen) {
		if bytes.HasPrefix(d, prefix) {
			return true
		}
	}
	return false
}

func (c Credentials) areIn(head *http1.Request) bool {
	names := make(map[[nameHashLen]byte]bool)
	missing := make(map[digest]bool)
	for d := range slices.Chunk(c, digestLen) {
		if len(d) == digestLen {
			names[[nameHashLen]byte(d)], missing[digest(d)] = true, true
		}
	}
	var found Credentials
	eachPart(head, func(at location, name, value []byte) {
		if !names[hashName(at, name)] {
			return
		}
		if d := digestOf(at, name, value); missing[d] {
			delete(missing, d)
			found = append(found, d[:]...)
		}
	})
	for set := range bytes.SplitSeq(c, alternative) {
		if Credentials(set).areAmong(found) {
			return true
		}
	}
	return false
}

// areAmong reports whether found contains, for each name in c, one of the values that c has for that name.
func (c Credentials) areAmong(found Credentials) bool {
	var repeated Credentials
	for d := range slices.Chunk(found, digestLen) {
		if c.has(d) {
			repeated = append(repeated, d...)
		}
	}
	for d := range slices.Chunk(c, digestLen) {
		if !repeated.has(d[:min(len(d), nameHashLen)]) {
			return false
		}
	}
	return true
}

// Bind requires every resume request to repeat credentials. The session retains the slice.
func (c *core) Bind(credentials Credentials) {
	if t := c.table; len(credentials) > 0 && t.Find(c.id()) != nil { // the service may already have ended the session
		t.credentials[c.key] = credentials
	}
}

// Authorize is like [Session.Verify], but also requires the resume request to be signed or to repeat the session's
// credentials.
func Authorize(s Session, r *Request, head *http1.Request, user string) Result {
	if !s.common().table.isFromClient(r, head) {
		return Denied
	}
	return s.Verify(r, user)
}
