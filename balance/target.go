package balance

import (
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Class is the kind of address a client can use. A balancer URI sends to targets of its
// class; one for HTTP without any sends to those for WebSockets (protocol.md §4.2).
type Class uint8

// The classes. Emulated WebSocket clients (kind E) belong to WS.
const (
	WS   Class = iota // ws, wss
	HTTP              // http, https
	SSE               // sse, sse+ssl
	numClasses
)

// A Target is one accept URI of one member, offered under one balance URI. All
// exported fields are immutable and shared: callers only read them, slices
// included. A Target stays usable after its member is gone.
type Target struct {
	Member   string // id the member was Set under
	name     string // stable member name, the key of affinity
	balancer string // balance URI
	URI      string // accept URI as advertised
	class    Class
	Secure   bool   // clients come over TLS
	TLS      bool   // it ends at the member, not in front of it
	Local    bool   // the member is this process
	weight   uint16 // at least 1

	Host string // of URI, without the brackets of an IPv6 address
	Port uint16 // of URI or its scheme
	Path string // of URI, "/" when absent

	location   []byte // URI with http or https as scheme
	wsLocation []byte // URI with ws or wss as scheme
	relative   []byte // "//authority/path", scheme as the request's
	inBand     []byte // body of a bare in-band directive: URI as advertised

	pathEnd  int // length of URI before '?'
	exact    bool
	disabled bool   // takes no clients for now
	path     string // of the balancer URI, for the cookie
	ids      cookieIDs
	load     *load
	sent     *Sent

	service    string
	serviceKey uint32        // stands for the service in reports
	sessions   *healthRecord // of the service's clients
	arrived    *healthRecord // of the clients that are redirected to the member
}

// Authority is the host and port of the URI, as a Host header names them.
func (t *Target) Authority() string { return net.JoinHostPort(t.Host, strconv.Itoa(int(t.Port))) }

// A load is what is known about how busy a member is; all its targets share it.
type load struct {
	conns   atomic.Uint32
	sampled atomic.Int64  // monotonic nanoseconds
	earlier atomic.Uint32 // conns a second before
	since   atomic.Int64  // when earlier was set
	grown   atomic.Uint32 // by how much conns rose in that second, apart from the clients of this balancer
	left    atomic.Uint32 // by how much it rose less than those clients explain, which is about as many as have left
	counted uint64        // drawn when earlier was set; guarded by Directory.mu
	lately  uint64        // by how much drawn had risen then; likewise

	hasProbeFailed atomic.Bool // see Directory.SetProbeFailed

	drawn     atomic.Uint64 // clients this balancer ever sent to the member
	before    atomic.Uint64 // of those, how many before the sample
	arrivals  arrivals
	redirects redirectWindow
	entry     atomic.Uint32 // of this member: an entryRole
	tag       uint16        // stands for the member in ways
}

func newLoad(member string) *load { return &load{tag: shortHash([]byte(member))} }

// minSampleGap is a second, less the jitter of the samples.
const minSampleGap = 750 * time.Millisecond

// sample takes the counts of a fresh advert and starts handed anew. Another member's sample has waited for a heartbeat, so it
// lacks about half of the clients that were sent there since the one before. At a steady rate as many have left,
// so it allows only for half of the growth, or for a rise in its rate that the sample does not show.
func (l *load) sample(a *Advert, now int64, isOwn bool) {
	var missing uint64
	if since := l.since.Load(); since == 0 {
		l.earlier.Store(a.Conns)
		l.since.Store(now)
	} else if now-since >= int64(minSampleGap) {
		earlier, sent := l.conns.Load(), l.drawn.Load()-l.counted
		growth := uint64(a.Conns - min(a.Conns, earlier))
		l.grown.Store(uint32(growth - min(growth, sent)))
		l.left.Store(uint32(sent - min(sent, growth)))
		if !isOwn {
			missing = max(min(growth, sent)/2, sent-min(sent, l.lately+growth))
		}
		l.counted, l.lately = l.counted+sent, sent
		l.earlier.Store(earlier)
		l.since.Store(now)
	}
	l.conns.Store(a.Conns)
	l.sampled.Store(now)
	l.before.Store(l.drawn.Load() - missing)
}

// handed is the number of clients this balancer sent since the sample.
func (l *load) handed() uint64 {
	before := l.before.Load() // first: it never passes drawn
	return l.drawn.Load() - before
}

// An address is a URI cut into the parts a redirect needs.
type address struct {
	class     Class
	secure    bool
	authority string
	path      string // "/" when absent
	rest      string // everything after the scheme and colon
	pathEnd   int
}

var schemes = map[string]struct {
	class  Class
	secure bool
}{
	"ws": {WS, false}, "wss": {WS, true},
	"http": {HTTP, false}, "https": {HTTP, true},
	"sse": {SSE, false}, "sse+ssl": {SSE, true},
}

// parseAddress cuts a canonical URI; ok is false for a scheme no balancer
// serves and for text that must not reach a header.
func parseAddress(uri string) (a address, ok bool) {
	if checkURI("target", uri) != nil || strings.ContainsRune(uri, '#') {
		return a, false
	}
	scheme, rest, ok := strings.Cut(uri, "://")
	s, known := schemes[scheme]
	if !ok || !known {
		return a, false
	}
	a.class, a.secure, a.rest = s.class, s.secure, uri[len(scheme)+1:]
	a.pathEnd = len(uri)
	if i := strings.IndexByte(uri, '?'); i >= 0 {
		a.pathEnd = i
		rest = rest[:i-len(scheme)-3]
	}
	a.authority, a.path = rest, "/"
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		a.authority, a.path = rest[:i], rest[i:]
	}
	return a, a.authority != "" && !strings.ContainsRune(a.authority, '@')
}

// port returns the part of the authority that follows the host, colon included.
func (a *address) port() string {
	if i := strings.LastIndexByte(a.authority, ':'); i > strings.LastIndexByte(a.authority, ']') {
		return a.authority[i:]
	}
	return ""
}

// endpoint returns the host, bare, and the port.
func (a *address) endpoint() (host string, port uint16) {
	text := a.port()
	host = strings.Trim(a.authority[:len(a.authority)-len(text)], "[]")
	if n, err := strconv.ParseUint(strings.TrimPrefix(text, ":"), 10, 16); err == nil {
		return host, uint16(n)
	}
	if a.secure {
		return host, 443
	}
	return host, 80
}

// newTarget renders uri as a target of e on member m; nil when no balancer can
// send a client there.
func newTarget(m *member, e *Entry, uri string, disabled bool, aff *Affinity) *Target {
	from, ok := parseAddress(e.Balance)
	if !ok {
		return nil
	}
	to, ok := parseAddress(uri)
	if !ok {
		return nil
	}
	t := &Target{
		Member: m.id, name: m.name, balancer: e.Balance, URI: uri,
		class: to.class, Secure: to.secure, TLS: to.secure && !e.Plain, Local: m.self, weight: max(e.Weight, 1),
		relative: []byte(to.rest), inBand: []byte(uri),
		pathEnd: to.pathEnd,
		exact:   from.port() == to.port() && from.path == to.path,
		path:    from.path, disabled: disabled,
		load: m.load, service: e.Service, serviceKey: serviceKey(e.Service),
		sessions: m.records[recordKey{e.Balance, e.Service}], arrived: m.arrived,
	}
	web, socket := "http:", "ws:"
	if to.secure {
		web, socket = "https:", "wss:"
	}
	t.Host, t.Port = to.endpoint()
	t.Path = to.path
	t.location = []byte(web + to.rest)
	t.wsLocation = []byte(socket + to.rest)
	if aff != nil {
		t.ids = aff.idsOf(m.name)
	}
	return t
}
