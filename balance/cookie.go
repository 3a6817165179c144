package balance

import (
	"bytes"
	"crypto/subtle"
	"encoding/base64"
	"strconv"
	"sync/atomic"
	"time"
)

// A cookie value is
//
//	1 . kid . exp . mid . mac
//	    2     8     12    22     characters, 49 in all
//
// with kid, the id of the key, and exp, Unix seconds, in lower-case hex, and mid and
// mac in base64url, of which the first bytes are taken:
//
//	G   = base64url(SHA-256(name of the balancer service))    8 characters
//	mid = HMAC-SHA-256(Kid, G | 00 | name of the member)
//	mac = HMAC-SHA-256(Kmac, G | 00 | "1.kid.exp.mid")
//
// Kid and Kmac are HMAC-SHA-256 of "gwha/member-id/v1" and "gwha/cookie-mac/v1" under
// the key that the members share. The cookie is called gwha-G, over TLS __Host-gwha-G,
// or __Secure-gwha-G when it has a domain. Members of all releases read it.
const (
	valueLen  = 49
	signedLen = 26 // up to the dot before mac
	midAt     = 14
	macAt     = 27
	macBytes  = 16

	maxCookies     = 4
	maxCookieValue = 64
	maxAhead       = 300 // seconds an exp may lie beyond the ttl: clocks differ
)

// A Cookie holds the members that a client's affinity cookies name, at most
// four, in their order. The zero value names none. It is a value without
// references; reset it by assigning the zero value.
type Cookie struct {
	n     uint8 // valid cookies
	seen  uint8 // cookies of the name, valid or not
	found [maxCookies]cookieID
	exp   [maxCookies]int64
	soon  [maxCookies]uint8 // how often in a row the client was sent there and was back within moments
}

// backSoon is the number of seconds after a redirect within which a client that
// comes back has probably not got in at the member it was sent to.
const backSoon = 5

// aheadSoon is the number of seconds that the clock of the member that wrote a
// cookie may be ahead of ours for backSoon to be judged at all.
const aheadSoon = 2

// The date in a cookie also counts how often in a row the client was back within
// moments: it lies returnMark seconds ahead for each time, up to maxReturns. One
// more, and the client goes elsewhere even if its member is known to take others.
const (
	returnMark = 20
	maxReturns = 12
)

// returned is how often in a row the client was sent to the member of ids and
// came back within moments, at most maxReturns + 1.
func (c *Cookie) returned(ids *cookieIDs) uint8 {
	for i := range c.n {
		if c.soon[i] > 0 && ids.has(&c.found[i]) {
			return c.soon[i]
		}
	}
	return 0
}

// date returns the date in the cookie that names the member of ids, or the zero time if none does.
func (c *Cookie) date(ids *cookieIDs) time.Time {
	for i := range c.n {
		if ids.has(&c.found[i]) {
			return time.Unix(c.exp[i]-ids.aff.ttl, 0)
		}
	}
	return time.Time{}
}

// Sent is the date of the cookie in an answer that sends the client to t.
func (a *Affinity) Sent(c *Cookie, t *Target, now time.Time) time.Time {
	return now.Add(time.Duration(min(c.returned(&t.ids), maxReturns)) * returnMark * time.Second)
}

// A cookieID is a member's name under one key.
type cookieID struct {
	key    byte
	member [12]byte
}

type cookieIDs struct {
	aff  *Affinity
	n    uint8
	list [maxKeys]cookieID
	// recent has the values signed last, by exp modulo 3: within a second, clients that are
	// admitted, redirected, and redirected again get three dates.
	recent *[3]atomic.Pointer[signedValue]
}

// A signedValue is the cookie value of all clients with the same member and date. It is immutable.
type signedValue struct {
	exp  int64
	text [valueLen]byte
}

func (ids *cookieIDs) has(id *cookieID) bool {
	for i := range ids.n {
		if ids.list[i] == *id {
			return true
		}
	}
	return false
}

// Read adds the valid affinity cookies of one Cookie header to c. A request
// with several such headers calls it for each in turn. Forged, expired,
// foreign and malformed cookies are passed over: there is no error. It does
// not allocate and does not retain header.
func (a *Affinity) Read(c *Cookie, header []byte, secure bool, now time.Time) {
	name := a.cookieName(secure)
	for len(header) > 0 && c.seen < maxCookies {
		var pair []byte
		pair, header, _ = bytes.Cut(header, []byte{';'})
		if len(pair) <= len(name) {
			continue
		}
		k, v, ok := bytes.Cut(pair, []byte{'='})
		if !ok || string(bytes.Trim(k, " \t")) != name {
			continue
		}
		c.seen++
		a.accept(c, bytes.Trim(v, " \t"), now.Unix())
	}
}

func (a *Affinity) accept(c *Cookie, v []byte, now int64) {
	if len(v) > maxCookieValue || len(v) != valueLen || !wellFormed(v) {
		return
	}
	k, exp := a.signer(v), fromHex(v[5:13])
	if k == nil {
		return
	}
	if exp <= now || exp > now+a.ttl+maxAhead {
		return
	}
	id := &c.found[c.n]
	id.key = k.id
	copy(id.member[:], v[midAt:])
	c.exp[c.n] = exp
	date := exp - a.ttl
	marks := max(date-now+returnMark/2, 0) / returnMark
	if age := now - (date - marks*returnMark); -aheadSoon <= age && age < a.soon {
		c.soon[c.n] = uint8(marks) + 1
	}
	c.n++
}

// signer is the key that a well-formed value was signed with, nil if none of ours.
func (a *Affinity) signer(v []byte) *subkeys {
	id := byte(fromHex(v[2:4]))
	for i := range a.keys {
		k := &a.keys[i]
		if k.id != id {
			continue
		}
		var mac [22]byte
		a.sign(k, &mac, v[:signedLen])
		if subtle.ConstantTimeCompare(mac[:], v[macAt:]) == 1 {
			return k
		}
	}
	return nil
}

// sign writes the text of the mac over the first four fields of a value.
func (a *Affinity) sign(k *subkeys, dst *[22]byte, signed []byte) {
	var buf [len(a.group) + 1 + signedLen]byte
	msg := append(buf[:0], a.group[:]...)
	msg = append(msg, 0)
	msg = append(msg, signed...)
	sum := shortMAC(&k.kmac, msg)
	base64.RawURLEncoding.Encode(dst[:], sum[:macBytes])
}

// wellFormed matches `^1\.[0-9a-f]{2}\.[0-9a-f]{8}\.[\w-]{12}\.[\w-]{22}$` on valueLen bytes.
func wellFormed(v []byte) bool {
	if v[0] != '1' {
		return false
	}
	for i, b := range v[1:] {
		switch i++; {
		case i == 1 || i == 4 || i == midAt-1 || i == macAt-1:
			if b != '.' {
				return false
			}
		case i < midAt:
			if !('0' <= b && b <= '9' || 'a' <= b && b <= 'f') {
				return false
			}
		case !('0' <= b && b <= '9' || 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || b == '-' || b == '_'):
			return false
		}
	}
	return true
}

func fromHex(v []byte) (n int64) {
	for _, b := range v {
		d := int64(b - '0')
		if b >= 'a' {
			d = int64(b-'a') + 10
		}
		n = n<<4 | d
	}
	return n
}

// Due reports whether the answer that lets a client in at t must set a cookie:
// the client had none, it named another member or says that the client was sent
// there moments ago, an older key signed it, or half its life has passed.
func (a *Affinity) Due(c *Cookie, t *Target, now time.Time) bool {
	for i := range c.n {
		if t.ids.has(&c.found[i]) {
			return c.soon[i] > 0 || c.found[i] != t.ids.list[0] || c.exp[i]-now.Unix() < a.ttl/2
		}
	}
	return true
}

// Admitted is the date of the cookie in an answer that lets the client in. It
// lies before now: that such a client comes back soon says nothing against the
// member.
func (a *Affinity) Admitted(now time.Time) time.Time {
	return now.Add(-time.Duration(a.soon) * time.Second)
}

// AppendSetCookie appends the value of a Set-Cookie header that binds the
// client to t's member. date is [Affinity.Sent] when the answer redirects the
// client, [Affinity.Admitted] when it lets the client in. secure says whether the
// request came over TLS. It signs and allocates once for each target and date,
// unless the keys have changed since t was picked.
func (a *Affinity) AppendSetCookie(dst []byte, t *Target, secure bool, date time.Time) []byte {
	dst = append(dst, a.cookieName(secure)...)
	dst = append(dst, '=')
	dst = a.appendValue(dst, t, date.Unix()+a.ttl)
	dst = append(dst, "; Path="...)
	if secure && a.hostOnly {
		dst = append(dst, '/')
	} else {
		dst = appendPath(dst, t.path)
	}
	dst = append(dst, a.domainField...)
	if secure {
		return append(dst, a.secureTail...)
	}
	return append(dst, a.plainTail...)
}

func (a *Affinity) appendValue(dst []byte, t *Target, exp int64) []byte {
	ids := &t.ids
	if ids.aff != a { // the balancer was bound to other keys after t was picked
		rebound := a.idsOf(t.name)
		ids = &rebound
	}
	slot := &ids.recent[uint64(exp)%uint64(len(ids.recent))]
	v := slot.Load()
	if v == nil || v.exp != exp {
		v = a.newValue(&ids.list[0], exp)
		slot.Store(v)
	}
	return append(dst, v.text[:]...)
}

func (a *Affinity) newValue(id *cookieID, exp int64) *signedValue {
	v := &signedValue{exp: exp}
	signed := append(appendHex(append(v.text[:0], "1."...), uint64(id.key), 2), '.')
	signed = append(append(appendHex(signed, uint64(uint32(exp)), 8), '.'), id.member[:]...)
	v.text[signedLen] = '.'
	a.sign(&a.keys[0], (*[22]byte)(v.text[macAt:]), signed)
	return v
}

func appendHex(dst []byte, n uint64, width int) []byte {
	var buf [16]byte
	digits := strconv.AppendUint(buf[:0], n, 16)
	for i := len(digits); i < width; i++ {
		dst = append(dst, '0')
	}
	return append(dst, digits...)
}

// appendPath appends a cookie path; what would end the attribute is escaped.
func appendPath(dst []byte, path string) []byte {
	for i := range len(path) {
		if c := path[i]; c == ';' || c == ',' {
			dst = appendEscaped(dst, c)
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}
