package conf

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// HTTPProxyProperties of type http.proxy.
type HTTPProxyProperties struct {
	RewriteCookieDomain bool `conf:"rewrite-cookie-domain"`
	RewriteCookiePath   bool `conf:"rewrite-cookie-path"`
	RewriteLocation     bool `conf:"rewrite-location"`
	CookieDomains       []Mapping
	CookiePaths         []Mapping
	Locations           []Mapping
	LocationPaths       mode.LocationPaths `conf:"kz:location.paths"`
	UseForwarded        mode.Forwarded     `conf:"use-forwarded"`
	OmitsForwarded      bool               `conf:"kz:forwarded.header"`
	CompatErrors        bool               `conf:"kz:errors"` // 504 for every connect failure
	ConnectTimeout      time.Duration      `conf:"kz:connect.timeout"`
	ResponseTimeout     time.Duration      `conf:"kz:response.timeout"`   // until the response head; 0 none
	PingInterval        time.Duration      `conf:"kz:grpc.ping.interval"` // 0 sends none
	PingTimeout         time.Duration      `conf:"kz:grpc.ping.timeout"`
	Handover            mode.Handover      `conf:"kz:handover"` // a proxy of its own then takes the WebSockets
	ForwardControl      bool               `conf:"kz:control.frames"`
	ForwardsDots        bool               `conf:"kz:request.dot.segments"`
	RequestBuffer       int64              `conf:"kz:request.buffer"` // bytes; 0 streams all bodies
	Resume              ResumeOptions
	EventIDs            mode.EventIDs `conf:"kz:client.event.ids"`
	Headers             HeaderOptions
	Upstream            Upstream

	// DescribesWebSockets gives the WebSockets with handover use-forwarded inject, whatever UseForwarded says.
	DescribesWebSockets bool

	hasConnectTimeout bool // ConnectTimeout is written, and is not just the default
}

// BackendTLSTimeout returns the kz:connect.timeout that also applies to the TLS handshakes with the backends of s, or 0
// if the option is not written.
func (s *Service) BackendTLSTimeout() time.Duration {
	if p := cmp.Or(s.Site, s).HTTPProxy; p != nil && p.hasConnectTimeout {
		return p.ConnectTimeout
	}
	return 0
}

// shareEqualProperties lets successive http.proxy services with equal properties use one copy of them. They take almost
// a kilobyte, and the routes of a large configuration mostly differ only in their URIs.
func shareEqualProperties(services []*Service) {
	var previous *HTTPProxyProperties
	for _, s := range services {
		if s.HTTPProxy == nil {
			continue
		}
		if reflect.DeepEqual(s.HTTPProxy, previous) {
			s.HTTPProxy = previous
		}
		previous = s.HTTPProxy
	}
}

// InjectsForwarded reports whether backends get forwarding headers from this gateway.
func (p *HTTPProxyProperties) InjectsForwarded() bool { return p.UseForwarded == mode.Inject }

// A Mapping is one from/to pair of http.proxy.
type Mapping struct{ From, To string }

var httpProxyType = &serviceType{
	name: "http.proxy", needs: "accept connect", takes: "connect-options balance notify" + usual,
	accepts: httpSchemes, connects: slices.Concat(httpSchemes, grpcSchemes), shares: true,
	properties: blockOf("http.proxy properties",
		row("rewrite-cookie-domain", Switch, "disabled", "Rewrite the `Domain` of cookies by `cookie-domain-mapping`").breaking("S-9", "S-9"),
		row("rewrite-cookie-path", Switch, "disabled", "Rewrite the `Path` of cookies by `cookie-path-mapping`").breaking("S-9", "S-9"),
		row("rewrite-location", Switch, "enabled", "Rewrite `Location` from the connect URI to the accept URI").breaking("S-9", "S-9"),
		holder("cookie-domain-mapping", mappingBlock, "A [mapping](#mapping) for a cookie domain").times(0, Many).
			on(needing("rewrite-cookie-domain", "enable that, or remove it", func(s *Service) bool { return s.HTTPProxy.RewriteCookieDomain })),
		holder("cookie-path-mapping", mappingBlock, "A [mapping](#mapping) for a cookie path").times(0, Many).
			on(needing("rewrite-cookie-path", "enable that, or remove it", func(s *Service) bool { return s.HTTPProxy.RewriteCookiePath })),
		holder("location-mapping", mappingBlock, "A [mapping](#mapping) for a prefix of `Location`").times(0, Many).
			on(needing("rewrite-location", "enable that, or remove it", func(s *Service) bool { return s.HTTPProxy.RewriteLocation })),
		oneOf("kz:location.paths", "auto", "Whose path an [ambiguous absolute `Location`](redirects.md#redirects-of-a-backend) has: `back-end` adds the stripped prefix, `public` does not, `auto` decides by the request",
			means("auto", mode.AutoPaths), means("back-end", mode.BackendPaths), means("public", mode.PublicPaths)).
			on(needing("rewrite-location", "enable that, or remove it", func(s *Service) bool { return s.HTTPProxy.RewriteLocation })),
		oneOf("use-forwarded", "ignore", "`Forwarded` and `X-Forwarded-*` headers: `inject` writes them, and keeps only [those of trusted proxies](proxied-requests.md#forwarding-headers). `ignore` passes them on, and `exclude` removes them",
			means("inject", mode.Inject), means("ignore", mode.Ignore), means("exclude", mode.Exclude)).breaking("S-9", "S-9").when("inject", firstHop).inKaazingFiles("ignore"),
		forwardedHeaderRow,
		oneOf("kz:errors", "standard", "Status for backend failures: 502, 503 or 504 by cause, or (`compat`) always 504", means("standard", false), means("compat", true)),
		row("kz:connect.timeout", Interval, "10 s", "Timeout for connecting to the backend. If written, it can [extend](backend-connections.md#slow-tls-handshakes) a TLS handshake").zeroIsDefault(),
		row("kz:response.timeout", Interval, "60 s", "Timeout for the backend's response headers, and for it to read more of a request body. 0 disables it, and is the default for gRPC backends").reading(timeLimit),
		pingIntervalRow, pingTimeoutRow,
		requestBufferRow,
		oneOf("kz:request.dot.segments", "refuse", "Paths with a `.` or `..` segment, such as keys of S3 and Matrix: `refuse` responds with 400, and `forward` [passes them on unchanged](proxied-requests.md#dot-segments-and-double-slashes) unless they could lead to another route",
			means("refuse", false), means("forward", true)),
		row("kz:handover.websockets", Name, "", "Limits of WebSockets with handover").as(Ignored, "WebSockets with handover always share the limits and header rules of requests"),
	).with(headerRows...).with(upstreamRows...).with(healthCheckRows...).with(cookieRows...).with(handoverRows...).with(resumeRows...).with(controlFramesRow, eventIDsRow).inAnyOrder().unknownBreaks("S-9").fills(HTTPProxyProperties{}),
	check: (*loader).checkHTTPProxy,
}

var mappingBlock = blockOf("mapping",
	row("from", Name, "", "Value that the backend sends").times(1, 1),
	row("to", Name, "", "Value that the client gets").times(1, 1),
)

func (l *loader) checkHTTPProxy(n *node, s *Service, p settings) {
	x, properties := s.HTTPProxy, n.one("properties")
	x.hasConnectTimeout = p.overrides("kz:connect.timeout")
	x.CookieDomains = mappings(properties.all("cookie-domain-mapping"))
	x.CookiePaths = mappings(properties.all("cookie-path-mapping"))
	x.Locations = mappings(properties.all("location-mapping"))
	l.checkHeaders(n, s, p, &x.Headers)
	// The outer gateway would count as a proxy in front.
	if x.LocationPaths == mode.AutoPaths && x.Headers.Prefix != "" && s.AcceptOptions.BehindGateway && innerGateways.includes(s) {
		x.LocationPaths = mode.BackendPaths
	}
	if x.ForwardsDots && s.ForwardAuth.IsOn() {
		l.errorf(p.pos("kz:request.dot.segments"), "KZ-16", "%s: <kz:request.dot.segments> forward cannot be used with <%s>, because a dot segment could get round the server's rules for paths; remove one of them", l.service(n), forwardAuthURL)
	}
	l.checkClientWindow(n, s, p)
	for _, a := range s.Accepts {
		l.checkNoQuery(a.Pos, n, "accept", a.URI)
	}
	for _, c := range n.all("connect") {
		if !strings.Contains(c.text, "?") {
			continue
		}
		if u, err := l.parseConnect(c.text, l.typeOf(n)); err == nil && slices.Contains(s.Connects, u) {
			l.checkNoQuery(c.pos, n, "connect", u)
		}
	}
	l.checkUpstream(n, s, p, &x.Upstream)
	if s.IsGRPC() {
		l.checkGRPC(n, s, p)
	}
}

func (l *loader) checkNoQuery(at Pos, n *node, kind string, u URI) {
	if u.Query != "" {
		l.errorf(at, "S-9", "%s: %s %s has a query, but each request has its own; remove it", l.service(n), kind, u)
	}
}

func mappings(nodes []*node) []Mapping {
	var out []Mapping
	for _, n := range nodes {
		from, _ := n.value("from")
		to, _ := n.value("to")
		out = append(out, Mapping{from, to})
	}
	return out
}
