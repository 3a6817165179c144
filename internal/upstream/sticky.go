package upstream

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/fnv"
	"net/netip"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Sticky names the one part of a request by which the policy Hash recognizes a client. The zero value uses the client's
// IP address, as do requests that lack that part.
//
// The value of a session cookie cannot tell which endpoint has created the session, so two more cookies pin the client:
//
//	NAME-at=ENDPOINT      is set together with the session cookie, and has its attributes
//	NAME-to=TAG.ENDPOINT  is set when the client has had to move, and overrides the first for the session with that tag
//
// The first cannot be replaced on a move, because requests do not show a cookie's Path and Domain. Its ENDPOINT has a
// leading zero if a backup has set it. A backup never sets the second, so that the client returns to its session.
type Sticky struct {
	Cookie, Header string // the name of a cookie or of a request header
	SessionHeader  string // the name of a header in which the backend issues a session ID; see [Sticky.ForClient]
	Query          string // the name of a query parameter
	Path, User     bool
	IsSetIn101     bool // a WebSocket backend sets Cookie in its handshake, so a proxy service pins its clients too
	Depth          int  // how many leading segments of the path count; 0 for all
}

const (
	affinitySuffix = "-at"
	failoverSuffix = "-to"
	backupMark     = "0"
)

// A Request holds the routing parameters of a client, from which its endpoint is picked. Only the policy Hash uses Key
// and NewSession.
type Request struct {
	Key        uint64 // a hash of what identifies the client, the same on every member
	Pin        uint64 // the ID of the endpoint that has the client's sticky session; 0 if unknown
	NewSession bool   // the client has no session yet, and gets the endpoint with the fewest leases
	// OnBackup says that the pin was set while its endpoint was a backup. It then yields to any primary.
	OnBackup bool
	// HealthyOnly makes the client wait for an endpoint to recover, rather than try one that is down.
	HealthyOnly bool
	// Framed is set for the clients of a proxy service, which decodes WebSocket frames, and not for those of an
	// http.proxy. It tells the two apart when they share a pool; see [View].
	Framed bool
}

// sessionFlags hold Request.NewSession and Request.OnBackup in one byte, since every idle session has a [Lease].
type sessionFlags uint8

const (
	newSessionFlag sessionFlags = 1 << iota
	onBackupFlag
)

func flagsOf(isNew, isOnBackup bool) (f sessionFlags) {
	if isNew {
		f |= newSessionFlag
	}
	if isOnBackup {
		f |= onBackupFlag
	}
	return f
}

func (f sessionFlags) isNew() bool      { return f&newSessionFlag != 0 }
func (f sessionFlags) isOnBackup() bool { return f&onBackupFlag != 0 }

// RequestOf returns the routing parameters for the request c from the client at addr: its hash key, and the endpoint
// that its sticky cookie or session header names, if any.
func (s Sticky) RequestOf(addr netip.Addr, c *session.Request) (r Request) {
	value, fields := s.valueOf(c), c.Fields
	if len(value) > 0 {
		r.Key = hashKey(value)
	} else {
		ip := addr.Unmap().As16()
		r.Key = hashKey(ip[:])
	}
	if s.SessionHeader != "" {
		r.Pin, _ = cutPin(value)
		r.NewSession = len(value) == 0
	}
	if s.Cookie == "" {
		return r
	}
	r.NewSession = value == nil
	tag, pin, _ := bytes.Cut(cookie(fields, s.Cookie, failoverSuffix), []byte("."))
	if len(pin) == 0 || parseHex(tag) != sessionTag(r.Key) {
		pin = cookie(fields, s.Cookie, affinitySuffix)
	}
	r.Pin, r.OnBackup = parseHex(pin), bytes.HasPrefix(pin, []byte(backupMark))
	return r
}

func hashKey(value []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(value)
	return h.Sum64()
}

// valueOf returns the part of the request c that identifies the client, or nil. Paths and query parameters are decoded,
// because clients differ in what they escape.
func (s Sticky) valueOf(c *session.Request) []byte {
	switch {
	case s.Cookie != "":
		return cookie(c.Fields, s.Cookie, "")
	case s.Query != "":
		return parameter(string(c.Query), s.Query)
	case s.Path: // the path is never empty, so requests for the service's root are hashed too
		return []byte(leadingSegments(path.Clean("/"+decoded(string(c.Subpath), url.PathUnescape)), s.Depth))
	case s.User:
		return []byte(c.Principal)
	}
	value, _ := http1.Find(c.Fields, cmp.Or(s.Header, s.SessionHeader))
	return value
}

// AffinityCookieFor returns the Set-Cookie value that pins the client to the leased endpoint if the backend's setCookie
// sets the session cookie, and otherwise nil. It copies the attributes, so that both have the same scope and lifetime:
//
//	Set-Cookie: JSESSIONID-at=9e3779b97f4a7c15; Path=/shop; Secure; HttpOnly
//	Set-Cookie: JSESSIONID=8F3A0C; Path=/shop; Secure; HttpOnly
func (l *Lease) AffinityCookieFor(setCookie []byte) []byte {
	o := &l.pool.o
	if o.Policy != Hash || o.Sticky.Cookie == "" {
		return nil
	}
	name, _, attributes := splitSetCookie(setCookie)
	if string(name) == o.Sticky.Cookie+affinitySuffix {
		l.pool.warnOfNameClash(name, "use kz:connect.cookie in one of the two")
	}
	if string(name) != o.Sticky.Cookie {
		return nil
	}
	var mark string
	if l.endpoint.standsInFor(l) {
		mark = backupMark
	}
	return fmt.Appendf(nil, "%s%s=%s%x%s", name, affinitySuffix, mark, l.endpoint.id, attributes)
}

// FailoverCookie returns the name=value that keeps an existing session on the leased endpoint, or "" if the client is
// pinned there already, has no session, or is at a backup. The hash of its session keeps it on one backup.
func (l *Lease) FailoverCookie() string {
	o := &l.pool.o
	if o.Policy != Hash || o.Sticky.Cookie == "" || l.session.isNew() {
		return ""
	}
	if l.endpoint.standsInFor(l) || l.pin == l.endpoint.id && !l.session.isOnBackup() {
		return ""
	}
	return fmt.Sprintf("%s%s=%x.%x", o.Sticky.Cookie, failoverSuffix, sessionTag(l.key), l.endpoint.id)
}

// IsSticky reports whether the client has a sticky session, and so should reach one particular endpoint.
func (l *Lease) IsSticky() bool {
	return l.pool.o.Policy == Hash && !l.session.isNew() || l.hasCookie()
}

// sessionTag shortens the hash key of a session to 24 bits. That is enough to distinguish the sessions of one browser,
// and too little to reveal a session ID.
func sessionTag(key uint64) uint64 { return key & (1<<24 - 1) }

// parseHex parses a hexadecimal number. It returns 0 for invalid input.
func parseHex(digits []byte) uint64 {
	if len(digits) == 0 { // return early, because ParseUint would allocate an error
		return 0
	}
	n, err := strconv.ParseUint(string(digits), 16, 64)
	if err != nil {
		return 0
	}
	return n
}

// leadingSegments cuts a clean, absolute path after depth segments, unless depth is 0.
func leadingSegments(p string, depth int) string {
	for i := 1; i < len(p) && depth > 0; i++ {
		if p[i] != '/' {
			continue
		}
		depth--
		if depth == 0 {
			return p[:i]
		}
	}
	return p
}

// parameter returns the decoded value of the first query parameter with that name, or nil.
func parameter(query, name string) []byte {
	for pair := range strings.SplitSeq(query, "&") {
		if n, v, _ := strings.Cut(pair, "="); len(n) >= len(name) && decoded(n, url.QueryUnescape) == name {
			return []byte(decoded(v, url.QueryUnescape))
		}
	}
	return nil
}

// decoded returns text unescaped, or unchanged if it has a malformed escape.
func decoded(text string, unescape func(string) (string, error)) string {
	if plain, err := unescape(text); err == nil {
		return plain
	}
	return text
}

// cookie returns the value of the cookie name+suffix, or nil. A comma ends the value only if a space follows it, since
// the session IDs of some applications contain commas.
func cookie(fields []http1.Field, name, suffix string) []byte {
	for _, f := range fields {
		if !http1.EqualFold(f.Name, "Cookie") {
			continue
		}
		for pair := range http1.Items(f.Value, ';') {
			if len(pair) < len(name)+len(suffix) {
				continue
			}
			for joined := range bytes.SplitSeq(pair, []byte(", ")) {
				n, v, _ := bytes.Cut(joined, []byte("="))
				n, found := bytes.CutSuffix(bytes.TrimSpace(n), []byte(suffix))
				if found && string(n) == name {
					return bytes.TrimSpace(v)
				}
			}
		}
	}
	return nil
}

// A backend that issues a session ID in a response header cannot be found by hashing that ID. So the gateway prefixes
// the session ID with the endpoint's ID (the pin) in responses, and strips the prefix from requests:
//
//	Mcp-Session-Id: kz9e3779b97f4a7c15.3f2a8c
//
// Every member can read a pin, so none has to store sessions.
const (
	pinPrefix = "kz"
	pinDigits = 16
)

// ForClient returns the value to send to the client for the response header f from the server at addr. It prefixes a
// session ID with that server's ID (the pin), so that later requests are routed back there. Other headers are
// unchanged.
func (s *Sticky) ForClient(f http1.Field, addr netip.AddrPort) []byte {
	if !s.isSessionHeader(f) || len(f.Value) == 0 {
		return f.Value
	}
	return fmt.Appendf(nil, "%s%0*x.%s", pinPrefix, pinDigits, endpointID(addr), f.Value)
}

// ForBackend returns the value to send to the backend for the request header f. It strips the server ID that
// [Sticky.ForClient] has put in front of a session ID. Other headers are unchanged.
func (s *Sticky) ForBackend(f http1.Field) []byte {
	if !s.isSessionHeader(f) {
		return f.Value
	}
	_, id := cutPin(f.Value)
	return id
}

func (s *Sticky) isSessionHeader(f http1.Field) bool {
	return s.SessionHeader != "" && http1.EqualFold(f.Name, s.SessionHeader)
}

// cutPin splits the value of a session header into the endpoint ID that the gateway has prefixed and the backend's
// session ID. Without such a prefix, endpoint is 0 and id is the whole value.
func cutPin(value []byte) (endpoint uint64, id []byte) {
	pin, id, _ := bytes.Cut(value, []byte("."))
	digits, hasPrefix := bytes.CutPrefix(pin, []byte(pinPrefix))
	if !hasPrefix || len(digits) != pinDigits || len(id) == 0 {
		return 0, value
	}
	endpoint = parseHex(digits)
	if endpoint == 0 {
		return 0, value
	}
	return endpoint, id
}

// Under the policy Hash, the endpoint that a key hashes to can change when a backend recovers or is added, or when
// weights change. Clients that connected earlier are then on a different server from new clients with the same key,
// which would split a chat room in two.

// RoutesByHashOnly reports whether the pool routes clients by the hash of their key alone. It is false if a cookie or a
// header pins sessions to the endpoint that created them.
func (p *Pool) RoutesByHashOnly() bool {
	return p.o.Policy == Hash && p.o.Sticky.Cookie == "" && p.o.Sticky.SessionHeader == "" && p.o.Cookie == nil
}

// RoutingChanged returns when the mapping from keys to endpoints may last have changed.
func (p *Pool) RoutingChanged() time.Time { return monotonic.Time(p.routingChanged.Load()) }

func (s *State) noteRoutingChange() { s.routingChanged.Store(monotonic.Now()) }

// RebalanceTarget returns the backend that the key of client now hashes to, if the client is a [Leaseholder] connected
// to a different endpoint of the pool. Otherwise it returns nil. The client's own endpoint stays a candidate even while
// it is down or drained. RebalanceTarget must be called on the client's event loop.
func (p *Pool) RebalanceTarget(client any) *Backend {
	l := leaseOf(client)
	if l == nil {
		return nil
	}
	// Skip a client without a hash key too. It was placed by another policy, or restored from a snapshot that had no
	// keys.
	if !l.hasConn || !l.hasSlot || l.pool.State != p.State || l.key == 0 || l.rejected {
		return nil
	}
	r := p.current()
	c := picker{pool: p, from: r, lease: *l, policy: Hash}
	hashTarget := &c.best
	r.searchByHash(l, hashTarget, func(i int) {
		e := r.candidates[i]
		takesClients := !e.isDown() && !e.untested.Load() && !e.Drained()
		if takesClients || e.isSameServer(l.endpoint) {
			hashTarget.keepBetter(c.rank(e, false), i)
		}
	})
	if hashTarget.endpoint == nil || hashTarget.endpoint.id == l.endpoint.id {
		return nil
	}
	return hashTarget.endpoint.Backend
}
