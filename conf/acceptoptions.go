package conf

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// AcceptOptions are the options of the accepting side of a service: its own,
// over those of service-defaults, over the built-in ones (§8, §10.1). Byte
// counts are bytes.
type AcceptOptions struct {
	Binds      map[string]Bind // by scheme: ws, wss, http, https, ssl, tcp; see Accept.Bind for the effective one
	Transports Transports

	MaximumMessageSize  int64         `conf:"ws.maximum.message.size"`
	InactivityTimeout   time.Duration `conf:"ws.inactivity.timeout"`  // 0 off
	KeepaliveTimeout    time.Duration `conf:"http.keepalive.timeout"` // whole seconds; else the inactivity timeout
	ServerHeader        bool          `conf:"http.server.header"`
	MaximumOutboundRate int64         `conf:"tcp.maximum.outbound.rate"` // 0 unlimited
	TLS                 TLSOptions
	UDPInterface        string `conf:"udp.interface"`

	ReusePort           bool             `conf:"kz:tcp.reuse.port"`
	OptionalBind        bool             `conf:"kz:bind.optional"`
	TrustedProxies      []netip.Prefix   `conf:"kz:trusted.proxies"` // masked
	ProxyProtocol       bool             `conf:"kz:proxy.protocol"`
	HeaderMax           int64            `conf:"kz:http.header.max"`
	URIMax              int64            `conf:"kz:http.uri.max"`
	BodyMax             int64            `conf:"kz:request.body.max"` // 0 unlimited
	HTTPCompression     bool             `conf:"kz:compression"`
	CleartextHTTP2      bool             `conf:"kz:http2.cleartext"`
	ObsFold             bool             `conf:"kz:http.obs-fold"`
	UTF8                bool             `conf:"kz:ws.utf8"`
	Compression         mode.Compression `conf:"kz:ws.compression"`
	Protocols           []string         `conf:"kz:ws.protocols"` // nil: any for proxies, none for others
	Without             Carriers         // those that kz:ws.carriers does not name, none
	WSEStrict           bool             `conf:"kz:wse.strict"`
	NoConventions       bool             `conf:"kz:kaazing.conventions"`
	BehindGateway       bool             `conf:"http.transport,derived"` // a service at the other end of a tunnel or a pipe has read every request
	CookieAPI           bool             `conf:"kz:http.cookie.api"`
	MaximumPendingBytes int64            `conf:"kz:maximum.pending.bytes"`
	MaximumHeldBytes    int64            `conf:"kz:maximum.pending.bytes,except"` // for a client between two of its requests
	KeepQuery           bool             `conf:"kz:location.query"`               // the query survives the service's own redirects
	Clients             ClientLimits
}

var (
	// A proxy also sizes its buffers by the largest message.
	messageLimited = webSocketAccepts.or(framingSites, scope{name: "any `proxy`", includes: func(s *Service) bool { return s.Proxy != nil && sessionAccepts.includes(s) }})
	framingSites   = scope{name: "`http.proxy` with `kz:handover` or `kz:client.grace`", includes: func(s *Service) bool {
		return handoverHTTPProxies.includes(s) || s.HTTPProxy != nil && s.HTTPProxy.Resume.Grace > 0
	}}

	// A broadcast would queue one client's message for all others, and exceed their send queues.
	largeMessagesFit = condition{"for WebSocket accepts, except those of a `broadcast`", func(_ *node, s *Service) bool {
		return webSocketAccepts.includes(s) && s.Type != "broadcast"
	}}

	// For other HTTP accepts, the inactivity timeout can only stand in for the keep-alive timeout.
	inactivityWatched = scope{name: "WebSocket and `udp` accepts, `http.proxy` and tunnels", includes: func(s *Service) bool {
		o := &s.AcceptOptions
		return sendingMessages.or(innerGateways).includes(s) ||
			httpAccepts.includes(s) && o.KeepaliveTimeout == wholeSeconds(o.InactivityTimeout)
	}}

	siteAccepts = acceptsWith("`http` and `https` accepts", func(a *Accept) bool { return slices.Contains(httpSchemes, a.URI.Scheme) })

	plainSiteAccepts = acceptsWith("`http` accepts, and `https` accepts whose TLS ends in front of the gateway", func(a *Accept) bool {
		return slices.Contains(httpSchemes, a.URI.Scheme) && !a.TLS
	})

	secureAccepts = scope{name: "secure accepts", includes: func(s *Service) bool {
		return slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return a.URI.Secure() }) || s.AcceptOptions.Transports != nil
	}}

	// On a raw accept, the networks say who may send a PROXY header, and whose certificate is not the client's.
	proxiedAccepts = httpAccepts.or(scope{name: "others with `kz:proxy.protocol` or a login", includes: func(s *Service) bool {
		return s.AcceptOptions.ProxyProtocol || s.Protected
	}})
)

func acceptSide(s *Service) (Transports, []URI) { return s.AcceptOptions.Transports, acceptURIs(s) }

var acceptBlock = blockOf("accept-options",
	row("ws.bind", BindValue, "", "Listen address for `ws` accepts").unset("`http.bind`"),
	row("wss.bind", BindValue, "", "Listen address for `wss` accepts").unset("`https.bind`"),
	row("http.bind", BindValue, "", "Listen address for `http` accepts").unset("`tcp.bind`"),
	row("https.bind", BindValue, "", "Listen address for `https` accepts").unset("`ssl.bind`"),
	row("ssl.bind", BindValue, "", "Listen address for TLS accepts").unset("`tcp.bind`").or("tls.bind"),
	row("tcp.bind", BindValue, "", "Listen address for all TCP-based accepts").unset("host and port of the accept"),
	row("ws.maximum.message.size", Size, "128k", "Maximum size of a client's message, all fragments together. Larger messages close the connection with 1009. The resumable WebSockets of an `http.proxy` have the default of `kz:handover`").
		except("32M", "for an `http.proxy` with `kz:handover`").when("32M", largeMessagesFit).inKaazingFiles("128k").zeroIsDefault().on(messageLimited, notBalancers),
	row("ws.inactivity.timeout", Interval, "0", "Idle timeout. A ping is sent after half of it. 0 disables it").needs(NewProcessForTunnels).on(inactivityWatched),
	row("http.keepalive.timeout", Interval, "30 s", "Idle timeout between requests, in whole seconds. Follows `ws.inactivity.timeout` if only that is set. On a shared port the longest value applies").zeroIsDefault().on(httpAccepts),
	row("http.server.header", Switch, "enabled", "Send the `Server` header").on(httpAccepts),
	row("tcp.maximum.outbound.rate", Rate, "", "Bandwidth limit per connection. Linux only, except for plain HTTP").unset("unlimited").on(tcpPorts, notBalancers),
	row("ssl.ciphers", CSV, "", "TLS 1.2 cipher suites, by OpenSSL or IANA name").unset("ECDHE without CBC").breaking("O-4", "").each(cipherFault).or("tls.ciphers").on(tlsAccepts.or(innerGateways)),
	row("ssl.protocols", CSV, "", "TLS versions. All versions from the oldest to the newest listed are enabled").withKeywords(tlsVersions...).unset("TLSv1.2,TLSv1.3").or("tls.protocols").on(tlsAccepts.or(innerGateways)),
	row("kz:ssl.groups", CSV, "", "[Key exchange groups](../tls.md#key-exchange-groups), such as `X25519,P-256`").unset("all but P-521").reading(tlsGroupList).on(tlsAccepts.or(innerGateways)),
	row("ssl.encryption", Switch, "enabled", "Disable it when a load balancer terminates TLS: the socket is plain, and the URI stays `wss` or `https`").or("tls.encryption").on(secureAccepts),
	oneOf("ssl.verify-client", "none", "Mutual TLS: verify client certificates against `kz:client.ca-file`, or else the truststore", verifyClientWords...).or("tls.verify-client").on(tlsAccepts),
	row("http.realm", Name, "", "Several realms for one service").as(Refused, "several realms for one service are not supported; use realm-name"),
	row("http.maximum.redirects", Integer, "", "No meaning for accepts").as(Ignored, "the accepting side follows no redirects"),
).with(transportRows(acceptSide)...).with(
	row("udp.interface", Name, "", "Interface for a UDP multicast accept").unset("chosen by the system").needs(NewProcessForUDP).on(udpAccepts),
).with(innerRows...).with(
	clientCARow,
	row("kz:tcp.reuse.port", Switch, "disabled", "Share the port with other processes (`SO_REUSEPORT`). A port that is already open stays shared when this is disabled").on(tcpPorts),
	row("kz:bind.optional", Switch, "disabled", "If the port cannot be opened, log a warning and run without it; each reload tries again. All services on the port must enable it").on(tcpPorts),
	row("kz:trusted.proxies", Networks, "", "Proxies whose `X-Forwarded-For` or `Forwarded` is trusted, such as `10.0.0.0/8,192.0.2.7`. The client IP is the last address outside these networks. Must be the same for all services on a port").unset("none").on(proxiedAccepts),
	row("kz:proxy.protocol", Switch, "disabled", "Accept the PROXY protocol (version 1 or 2, before TLS) from `kz:trusted.proxies`").on(streamAccepts),
	row("kz:http.header.max", Size, "64k", "Maximum size of the request headers; larger requests get 431. On a shared port the largest value applies").zeroIsDefault().on(httpAccepts),
	row("kz:http2.cleartext", Switch, "disabled", "Accept HTTP/2 without TLS (h2c with prior knowledge) beside HTTP/1.1. A port has it if any of its services enables it, or has a gRPC backend").on(plainSiteAccepts),
	row("kz:http.uri.max", Size, "8k", "Maximum length of a request's path and query; longer ones get 414. They also count against `kz:http.header.max`. On a shared port the largest value applies").zeroIsDefault().on(httpAccepts),
	row("kz:request.body.max", Size, "0", "Maximum size of a request body, such as `10M` or `2G`; larger requests get 413. 0, `off` or `unlimited` is no limit").reading(streamedSizeLimit).on(siteAccepts, notBalancers),
	oneOf("kz:compression", "off", "Compress responses with zstd or gzip, and serve precompressed files", means("on", true), means("off", false)).on(httpProxies.or(ofType("directory"))).
		when("on", condition{"for a `directory`", func(_ *node, s *Service) bool { return s.Type == "directory" }}),
	oneOf("kz:http.obs-fold", "refuse", "Folded header lines. They are accepted on a port if any of its services accepts them", means("accept", true), means("refuse", false)).on(httpAccepts),
	oneOf("kz:ws.utf8", "on", "Validate text messages as UTF-8", means("on", true), means("off", false)).on(webSocketMessages, notBalancers),
	webSocketCompressionRow,
	row("kz:ws.protocols", CSV, "", "Subprotocols to accept. The client's first match is selected").unset("any for proxies, otherwise none").on(webSocketMessages),
	row("kz:ws.carriers", CSV, "native,emulated", "Allowed WebSocket transports: `native` (RFC 6455) and `emulated` (over HTTP requests). The schemes `wsn` and `wse` also select one").withKeywords("native", "emulated").each(carrierFault).on(webSocketAccepts),
	row("kz:wse.strict", Switch, "disabled", "Enforce the WebSocket emulation specification strictly").on(webSocketAccepts),
	oneOf("kz:kaazing.conventions", "on", "Interpret the [paths, query parameters and headers](kaazing.md#request-conventions) of KAAZING Gateway's clients. With `off`, an `http.proxy` forwards them untouched", means("on", false), means("off", true)).on(httpAccepts).
		when("off", webSites).inKaazingFiles("on"),
	oneOf("kz:http.cookie.api", "compat", "Cookie helper for KAAZING Gateway's JavaScript client", means("compat", true), means("off", false)).on(httpAccepts),
	row("kz:maximum.pending.bytes", Size, "16M", "Send queue size at which a connection is reset").
		except("1M", "for emulated WebSockets and event streams").zeroIsDefault().on(sessionAccepts.or(handoverHTTPProxies), notBalancers),
	oneOf("kz:location.query", "keep", "Query string on the redirect that adds a trailing slash", means("keep", true), means("drop", false)).on(ofType("directory")),
).with(clientLimitRows...).with(forwardAuthRows...).inAnyOrder().fills(AcceptOptions{})

// resolveOptions merges the option blocks of a service, option by option over
// those of service-defaults (§8).
func (l *loader) resolveOptions(n *node, s *Service) {
	l.acceptOptions(n, l.acceptSettings(n), &s.AcceptOptions)
	l.connectOptions(n, l.connectSettings(n), &s.ConnectOptions)
}

func (l *loader) acceptSettings(n *node) settings {
	return settingsOf(acceptBlock, l.java[acceptBlock], l.defaults.one("accept-options"), n.one("accept-options"))
}

func (l *loader) connectSettings(n *node) settings {
	return settingsOf(connectBlock, l.defaults.one("connect-options"), l.poolNodeOf(n).one("connect-options"), n.one("connect-options"))
}

func (l *loader) acceptOptions(n *node, s settings, o *AcceptOptions) {
	s.fill(o)
	o.Binds, o.Transports = l.binds(n, s), l.transports(n, s)
	l.checkTLSVersions(n, s, "ssl.protocols", &o.TLS)
	l.checkTLSGroups(n, s, "kz:ssl.groups", o.TLS)
	l.checkProxyURL(n, s)
	l.clientLimits(n, s, &o.Clients)
	carriers, _ := parseCSV(s.text("kz:ws.carriers"))
	o.Without = withoutCarriers(carriers)
	o.KeepaliveTimeout = l.keepalive(n, s, o.KeepaliveTimeout, o.InactivityTimeout)
	if o.ProxyProtocol && !s.has("kz:trusted.proxies") {
		l.errorf(s.pos("kz:proxy.protocol"), "KZ-16", "%s: <kz:proxy.protocol> is enabled, but no proxy is trusted; list the networks of the load balancers in <kz:trusted.proxies>", l.service(n))
	}
	if s.overrides("kz:http.uri.max") && o.URIMax >= o.HeaderMax {
		l.errorf(s.pos("kz:http.uri.max"), "KZ-16", "%s: <kz:http.uri.max> of %d bytes does not fit into <kz:http.header.max> of %d bytes, which includes the URI; raise that too", l.service(n), o.URIMax, o.HeaderMax)
	}
	if r := s.node("http.realm"); r != nil && n.one("realm-name") != nil {
		l.errorf(r.pos, "O-5", "%s: <http.realm> %q and <realm-name> %q exclude each other; keep realm-name", l.service(n), shown(r.text), shown(n.one("realm-name").text))
	} else if r != nil {
		for _, name := range strings.Fields(r.text) {
			if l.realm(name) == nil {
				l.errorf(r.pos, "O-5", "%s: <http.realm> names realm %q, which is not defined; defined realms: %s", l.service(n), shown(name), l.realmNames())
			}
		}
	}
}

// checkMessageSize: 0 is neither "no message" nor "no limit" anywhere. The default stays, and that is said.
func (l *loader) checkMessageSize(n *node, service *Service) {
	const tag = "ws.maximum.message.size"
	if s := l.acceptSettings(n); s.has(tag) && !s.overrides(tag) {
		def := s.block.row(tag).defaultFor(l.kind, n, service)
		l.warnf(s.pos(tag), "KZ-5", "%s: <%s> 0 does not lift the limit, the default of %s stays; write the size of the largest message, such as 1M", l.service(n), tag, def)
	}
}

// keepalive is http.keepalive.timeout in whole seconds. An inactivity timeout takes the place of its default (§10.1).
func (l *loader) keepalive(n *node, s settings, d, inactivity time.Duration) time.Duration {
	const tag = "http.keepalive.timeout"
	switch {
	case !s.overrides(tag) && inactivity > 0:
		return wholeSeconds(inactivity)
	case wholeSeconds(d) < inactivity:
		l.warnf(s.pos(tag), "O-7", "%s: <%s> %v is shorter than <ws.inactivity.timeout> %v in <%s>; raise it", l.service(n), tag, wholeSeconds(d), inactivity, s.block.name)
	}
	return wholeSeconds(d)
}

// binds gives the *.bind options by scheme, and warns of those that the service sets but does not use.
func (l *loader) binds(n *node, s settings) map[string]Bind {
	binds := make(map[string]Bind)
	if len(s.nodes) == 0 {
		return binds
	}
	var used []string
	for _, a := range n.all("accept") {
		if !s.has("kz:reverse") {
			used = append(used, bindLayers[canonicalScheme(schemeOf(a.text))]...)
		}
	}
	for _, tag := range s.tags() {
		scheme, isBind := strings.CutSuffix(tag, ".bind")
		if !isBind {
			continue
		}
		c := s.node(tag)
		if b, err := parseBind(tag, c.text); err == nil {
			binds[scheme] = b
		}
		if c.parent.parent == n && !slices.Contains(used, scheme) {
			l.warnf(c.pos, "KZ-14", "%s: <%s> has no effect, no accept of the service uses it; remove it or bind the scheme that is accepted", l.service(n), c.tag())
		}
	}
	return binds
}
