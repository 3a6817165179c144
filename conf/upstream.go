package conf

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/kzfast/kzfast/internal/upstream"
)

// An Upstream configures how a service chooses a back end for a client.
type Upstream struct {
	Policy  upstream.Policy `conf:"kz:connect.policy"`
	Hash    upstream.Sticky // with the policy hash; zero for the client's address
	Weights []int           // one for each of Service.Connects; nil: 1 each
	Maximum int             `conf:"kz:connect.maximum"` // this member's connections to each back end; 0 is unlimited
	Rate    int             `conf:"kz:connect.rate"`    // new connections per second to each back end; 0 is unlimited
	Unpaced bool            `conf:"kz:connect.pacing"`
	Probe   string          `conf:"kz:connect.probe"` // health check path, which must respond with 2xx; if "", a successful connect suffices
	Check   HealthCheck

	Handshakes  int   `conf:"kz:connect.handshakes"` // unanswered ones at each address; 0 leaves the limit to pacing
	RetryStatus []int `conf:"kz:connect.retry.status"`

	RetryDuration time.Duration `conf:"kz:connect.retry.duration"` // how long a client is held while every backend refuses connections
	SlowStart     time.Duration `conf:"kz:connect.slow-start"`     // 0: a backend that returns has its full share at once

	RefuseUnhealthy bool `conf:"kz:connect.unhealthy"`
	Rehome          bool `conf:"kz:connect.rehome"`

	DrainKeepsSessions bool          `conf:"kz:connect.drain.sessions"`
	DNSRetention       time.Duration `conf:"kz:connect.dns.retention"` // 0: sessions follow each DNS answer

	Cookie StickyCookie

	Relay          bool `conf:"kz:connect.relay"`
	isRelayWritten bool
}

var upstreamRows = []Entry{
	oneOf("kz:connect.policy", "in-order", "[Load balancing policy](../load-balancing.md#policies). `in-order` uses the first reachable backend",
		means("in-order", upstream.InOrder), means("least-connections", upstream.LeastConnections), means("round-robin", upstream.RoundRobin), means("hash", upstream.Hash)).
		when("round-robin", namedReplicas).inKaazingFiles("in-order"),
	row("kz:connect.hash", Name, "address", "Key for the `hash` policy ([sticky sessions](../load-balancing.md#sticky-sessions)): `address`, `cookie:NAME`, `session-cookie:NAME`, `header:NAME`, [`session-header:NAME`](../load-balancing.md#session-ids-in-a-header-mcp), or for [rooms](../load-balancing.md#same-room-same-backend) `path`, [`path:DEPTH`](../load-balancing.md#session-ids-in-the-path-sockjs), `query:NAME` or `user`"),
	row("kz:connect.weights", CSV, "", "Weights in the order of the connects, such as `2,1,0`. 0 marks a backup").unset("1 each").each(weightsFault),
	row("kz:connect.maximum", Integer, "0", "Maximum connections per backend and member (`http.proxy`: requests in flight). 0 is unlimited").reading(countUpTo(1<<31 - 1)),
	row("kz:connect.rate", Integer, "0", "Maximum new connections per second and backend (`http.proxy`: requests). 0 is unlimited").reading(countUpTo(1<<31 - 1)),
	oneOf("kz:connect.pacing", "on", "While the listen queue of a backend drops connections, or its handshakes show an overload, [clients wait for their turn](backend-connections.md#pacing). With `off`, all are connected at once, and no backend is [avoided](backend-selection.md#backends-that-fail-their-clients)",
		means("on", false), means("off", true)),
	row("kz:connect.slow-start", Interval, "10 s", "How long a backend that has returned takes to reach its [full share of HTTP requests](backend-selection.md#slow-start). 0 turns the slow start off"),
	row("kz:connect.handshakes", Integer, "0", "Maximum [unanswered WebSocket handshakes](backend-connections.md#unanswered-handshakes) per backend address and member. With 0, they are limited only in an overload").
		reading(countUpTo(1<<31 - 1)).on(handshakingBackends),
	row("kz:connect.retry.status", Name, "", "Statuses after which a WebSocket handshake or an idempotent request [tries another backend](backend-selection.md#backends-that-fail-fast): any of `502 503 504`").
		unset("none").reading(retryStatuses).on(handshakingBackends),
	row("kz:connect.probe", Name, "", "Path for active [health checks](../load-balancing.md#health-checks), such as `/health`. For gRPC backends, `grpc.health.v1` or `grpc.health.v1:SERVICE`").unset("only backends that have failed are checked"),
	oneOf("kz:connect.unhealthy", "serve", "While every backend fails its `kz:connect.probe`: `serve` still forwards clients, `refuse` responds with 503 or close code 1013", means("serve", false), means("refuse", true)),
	oneOf("kz:connect.drain.sessions", "move", "Sessions that a cookie or a session header pins to a drained backend: `keep` them there [until the deadline](backends.md#sticky-sessions-in-a-drain), or `move` them at once",
		means("keep", true), means("move", false)).when("keep", pinnedSessions),
	row("kz:connect.dns.retention", Interval, "10 min", "How long sticky sessions stay on an address that [DNS no longer lists](dns.md#an-address-that-an-answer-omits), up to `10 min`. With 0 they follow each answer").
		reading(dnsRetention).on(hashingClients),
	oneOf("kz:connect.rehome", "off", "Close clients with 1012 when their `hash` key leads to another healthy backend, which reunites a [split room](../load-balancing.md#same-room-same-backend)", means("on", true), means("off", false)),
	oneOf("kz:connect.relay", "off", "While this member can reach no backend, [connect through a member that can](backend-relay.md). Needs a cluster key, and must be on at both members. A `tcp` or `ssl` backend on loopback is relayed only if the option is written",
		means("on", true), means("off", false)).when("on", relayableInCluster),
	row("kz:connect.resend", Name, "", "How often a request is sent again").as(Ignored, "a request that a backend may have received is sent again at most once"),
}

var dnsRetention = &syntax{forms: "write a duration from 0 to 10 min", parse: func(text string) (any, bool) {
	d, ok := parseInterval(text)
	return d, ok && d <= upstream.MaxDNSRetention
}}

var retryStatuses = &syntax{forms: "write one or more of 502, 503 and 504, or none", parse: func(text string) (any, bool) {
	var statuses []int
	if strings.EqualFold(text, "none") {
		return statuses, true
	}
	for item := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		status, ok := parseDigits(item)
		if !ok || status < 502 || status > 504 {
			return nil, false
		}
		statuses = append(statuses, int(status))
	}
	return statuses, len(statuses) > 0
}}

var handshakingBackends = scope{
	name: "services with WebSocket backends, and to `http.proxy` without gRPC", warning: " unless the backends are ws:// or wss://, or the HTTP backends of an http.proxy; remove it",
	includes: func(s *Service) bool {
		return s.HTTPProxy != nil && !s.IsGRPC() || !slices.ContainsFunc(s.Connects, func(u URI) bool { return !strings.HasPrefix(u.Scheme, "ws") || strings.HasPrefix(u.Scheme, "wse") })
	},
}

var hashingClients = scope{
	name: "services with the policy `hash` or with `kz:connect.cookie`", warning: " without <kz:connect.policy> hash; add that, or remove it",
	includes: func(s *Service) bool {
		return s.Upstream().IsSticky()
	},
}

// Several connects may be a primary and its standbys, but the addresses of one name have no order.
var namedReplicas = condition{"for an `http.proxy` whose only connect is a host name other than `localhost`, without a tunnel or a pipe", func(_ *node, s *Service) bool {
	if s.HTTPProxy == nil || len(s.Connects) != 1 {
		return false
	}
	carrier := s.Carrier(s.Connects[0])
	_, isAddress := carrier.URI.Addr()
	return !isAddress && !isLoopback(carrier.URI) && !carrier.Reversed && carrier.URI.Scheme != "pipe" && carrier.URI.Socket == ""
}}

var pinnedSessions = condition{"with `kz:connect.cookie`, or the `kz:connect.hash` `cookie`, `session-cookie` or `session-header`", func(n *node, _ *Service) bool {
	key, _ := n.one("properties").value("kz:connect.hash")
	by, _ := parseHashKey(key)
	return by.Cookie+by.SessionHeader != "" || n.one("properties").one("kz:connect.cookie") != nil
}}

const maxWeight = 65535

// maxHashDepth is the most segments that the hash key path:DEPTH takes.
const maxHashDepth = 100

const hashKeys = "address, path, path:DEPTH, user, query:NAME, cookie:NAME, session-cookie:NAME, header:NAME or session-header:NAME"

func weightsFault(items []string, e *Entry) string {
	sum := 0
	for _, it := range items {
		w, ok := parseDigits(it)
		if !ok || w > maxWeight {
			return fmt.Sprintf("%q in <%s> is not a whole number from 0 to %d; write numbers such as 2,1", shown(it), e.Name, maxWeight)
		}
		sum += int(w)
	}
	if sum == 0 {
		return fmt.Sprintf("<%s> gives every backend a weight of 0; write a number above 0 for at least one", e.Name)
	}
	return ""
}

// checkUpstream completes u with what depends on several options, and finds options that do not fit the back ends.
func (l *loader) checkUpstream(n *node, s *Service, p settings, u *Upstream) {
	if s.UsesPool() {
		l.checkPoolUser(n, s)
		return
	}
	switch by, ok := parseHashKey(p.text("kz:connect.hash")); {
	case u.Policy == upstream.Hash && ok:
		u.Hash = by
		l.checkHashKey(n, s, p, by)
		if by.SessionHeader != "" {
			l.checkHeaderName(n, n.one("properties").one("kz:connect.hash"), by.SessionHeader, nil)
		}
	case u.Policy == upstream.Hash && by.Path:
		l.errorf(p.pos("kz:connect.hash"), "E-4", "%s: <kz:connect.hash> %q has no depth from 1 to %d; write how many segments below the accept's path count, such as path:2", l.service(n), shown(p.text("kz:connect.hash")), maxHashDepth)
	case u.Policy == upstream.Hash:
		l.errorf(p.pos("kz:connect.hash"), "E-4", "%s: <kz:connect.hash> %q is not a hash key; write %s", l.service(n), shown(p.text("kz:connect.hash")), hashKeys)
	case p.has("kz:connect.hash") && !n.one("properties").spoilt("kz:connect.policy"):
		l.errorf(p.pos("kz:connect.hash"), "KZ-16", "%s: <kz:connect.hash> needs <kz:connect.policy> hash, found %s; correct it, or remove <kz:connect.hash>", l.service(n), p.text("kz:connect.policy"))
	}
	if p.has("kz:connect.weights") {
		items, _ := parseCSV(p.text("kz:connect.weights"))
		for _, it := range items {
			w, _ := parseDigits(it)
			u.Weights = append(u.Weights, int(w))
		}
		if len(items) != len(s.Connects) && !l.unsure {
			l.errorf(p.pos("kz:connect.weights"), "KZ-16", "%s: <kz:connect.weights> and <connect> differ in number, %d and %d; write a weight for each connect, in their order", l.service(n), len(items), len(s.Connects))
		}
	}
	l.checkProbe(n, s, p, u)
	l.checkHealthCheck(n, s, p, u)
	l.checkCookie(n, s, p, u)
	l.checkRelay(n, s, p, u)
	l.hintStandbys(n, s, p, u)
	l.hintStrippedPath(n, s)
	if u.RefuseUnhealthy && lacksActiveCheck(n, u) {
		l.errorf(p.pos("kz:connect.unhealthy"), "KZ-16", "%s: <kz:connect.unhealthy> refuse needs a health check; add <kz:connect.probe>/health</kz:connect.probe>, or remove <kz:connect.unhealthy>", l.service(n))
	}
	if u.DrainKeepsSessions && !pinnedSessions.holds(n, s) {
		l.warnf(p.pos("kz:connect.drain.sessions"), "KZ-16", "%s: <kz:connect.drain.sessions> keep has no effect unless <kz:connect.hash> is cookie:NAME or session-header:NAME; remove it", l.service(n))
	}
	if u.Rehome {
		l.checkRehome(n, p, u)
	}
}

func (l *loader) checkRehome(n *node, p settings, u *Upstream) {
	switch at := p.pos("kz:connect.rehome"); {
	case u.Policy != upstream.Hash && !n.one("properties").spoilt("kz:connect.policy"):
		l.errorf(at, "KZ-16", "%s: <kz:connect.rehome> needs <kz:connect.policy> hash, found %s; correct it, or remove <kz:connect.rehome>", l.service(n), p.text("kz:connect.policy"))
	case u.Hash.Cookie+u.Hash.SessionHeader != "":
		l.errorf(at, "KZ-16", "%s: <kz:connect.rehome> cannot be used with <kz:connect.hash> %s, whose sessions stay on the backend that has them; remove <kz:connect.rehome>", l.service(n), shown(p.text("kz:connect.hash")))
	}
}

// parseHashKey parses kz:connect.hash, and reports whether it names a part of a request.
func parseHashKey(text string) (by upstream.Sticky, ok bool) {
	kind, name, named := strings.Cut(text, ":")
	kind, name = strings.ToLower(strings.TrimSpace(kind)), strings.TrimSpace(name)
	switch kind {
	case "address":
		return upstream.Sticky{}, !named
	case "path":
		if depth, isNumber := parseDigits(name); isNumber && depth >= 1 && depth <= maxHashDepth {
			return upstream.Sticky{Path: true, Depth: int(depth)}, true
		}
		return upstream.Sticky{Path: true}, !named
	case "user":
		return upstream.Sticky{User: true}, !named
	case "query":
		return upstream.Sticky{Query: name}, name != "" && !strings.ContainsAny(name, "?&=# ")
	case "cookie", "session-cookie":
		return upstream.Sticky{Cookie: name, IsSetIn101: kind == "session-cookie"}, httpguts.ValidHeaderFieldName(name)
	case "header":
		return upstream.Sticky{Header: name}, httpguts.ValidHeaderFieldName(name)
	case "session-header":
		return upstream.Sticky{SessionHeader: name}, httpguts.ValidHeaderFieldName(name)
	}
	return by, false
}

// checkHashKey finds a key that the clients of the service do not have.
func (l *loader) checkHashKey(n *node, s *Service, p settings, by upstream.Sticky) {
	switch at := p.pos("kz:connect.hash"); {
	case s.IsPool(): // its users have the clients
	case by.User && !s.Authenticates():
		l.warnf(at, "KZ-16", "%s: <kz:connect.hash> user falls back to the address, because nobody logs in to the service; add a <realm-name>", l.service(n))
	case by.Cookie+by.Header+by.SessionHeader+by.Query != "" && len(s.Accepts) > 0 && !httpAccepts.includes(s):
		l.warnf(at, "KZ-16", "%s: <kz:connect.hash> falls back to the address, because clients of %s send no request; write address", l.service(n), s.Accepts[0].URI)
	case by.Path && s.Proxy != nil && !s.ConnectOptions.ClientRequest:
		l.errorf(at, "KZ-16", "%s: <kz:connect.hash> path needs a WebSocket backend that gets the client's path; add <kz:connect.request>client</kz:connect.request>, or write query:NAME", l.service(n))
	case by.IsSetIn101 && s.Proxy != nil && !s.ConnectOptions.ClientRequest:
		l.errorf(at, "KZ-16", "%s: <kz:connect.hash> session-cookie needs a WebSocket backend whose response reaches the client; "+
			"add <kz:connect.request>client</kz:connect.request>, or use <kz:connect.cookie>", l.service(n))
	case by.SessionHeader != "" && s.Proxy != nil && !s.ConnectOptions.ClientRequest:
		l.errorf(at, "KZ-16", "%s: <kz:connect.hash> session-header needs a backend that gets the client's headers; use http.proxy, or add <kz:connect.request>client</kz:connect.request>", l.service(n))
	}
}

func (l *loader) checkProbe(n *node, s *Service, p settings, u *Upstream) {
	path := u.Probe
	if path == "" {
		return
	}
	if s.IsGRPC() {
		l.checkGRPCProbe(n, p, path)
		return
	}
	at := p.pos("kz:connect.probe")
	if !IsProbePath(path) {
		l.errorf(at, "E-4", "%s: <kz:connect.probe> %q is not the path of a request; write one such as /health", l.service(n), shown(path))
	}
	if i := slices.IndexFunc(s.Connects, func(u URI) bool { return !slices.Contains(probeSchemes, u.Scheme) }); i >= 0 && !hasProbePort(n, u) {
		l.errorf(at, "KZ-16", "%s: <kz:connect.probe> cannot be used with %s, which does not respond to GET; remove one of the two, or add <kz:connect.probe.port>", l.service(n), s.Connects[i])
	}
}

// IsProbePath reports whether path is a valid value of kz:connect.probe.
func IsProbePath(path string) bool {
	u, err := url.Parse(path)
	return err == nil && strings.HasPrefix(path, "/") && u.RequestURI() == path && !strings.ContainsFunc(path, func(r rune) bool { return r <= ' ' || r > '~' })
}

// probeSchemes are the schemes of back ends that can respond to a GET.
var probeSchemes = []string{"http", "https", "ws", "wss"}

// Upstream returns how s chooses its backends. It has zero values unless s is a proxy.
func (s *Service) Upstream() *Upstream {
	switch {
	case s.Proxy != nil:
		return &s.Proxy.Upstream
	case s.HTTPProxy != nil:
		return &s.HTTPProxy.Upstream
	}
	return new(Upstream)
}
