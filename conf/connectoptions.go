package conf

import (
	"net/netip"
	"slices"
	"time"
)

// ConnectOptions are the options of the connecting side (§10.2).
type ConnectOptions struct {
	Transports           Transports    // see Service.Carrier
	Keepalive            bool          `conf:"http.keepalive"`
	KeepaliveTimeout     time.Duration `conf:"http.keepalive.timeout"`
	KeepaliveConnections int           `conf:"http.keepalive.connections"` // 0: no limit
	InactivityTimeout    time.Duration `conf:"ws.inactivity.timeout"`      // 0 off
	MaximumRedirects     int           `conf:"http.maximum.redirects"`
	AuthAttempts         int           `conf:"http.max.authentication.attempts"`
	UDPInterface         string        `conf:"udp.interface"`
	ProxyProtocol        bool          `conf:"kz:proxy.protocol"`
	RequestForwarding    `conf:"kz:connect.request"`
	PublicHost           bool           `conf:"kz:connect.host"`         // see Service.SendsPublicHost
	HostByBackend        bool           `conf:"kz:connect.host,derived"` // PublicHost is the default, and suits only some backends
	Via                  bool           `conf:"kz:connect.via"`
	Sources              []netip.Prefix `conf:"kz:connect.source"` // see SourceAddrs
	SourcesPos           Pos
	Fingerprints         []string `conf:"kz:connect.fingerprint"` // SHA-256 in lowercase hexadecimal, sorted; nil pins no certificate
	TLS                  TLSOptions
}

var (
	// A redirect may lead from a plain backend to TLS.
	tlsBackends = scope{name: "TLS backends and tunnels", includes: func(s *Service) bool {
		return s.VerifiesBackEnds() || s.ConnectOptions.MaximumRedirects > 0 || outerGateways.includes(s)
	}}
	secureBackends = backendsWith("secure backends and tunnels", func(u URI, c Carrier) bool { return u.Secure() || c.Option != "" })

	// A WebSocket backend's redirect goes to the client with kz:connect.request client, and would miss a PROXY header.
	redirectingBackends = scope{name: "HTTP backends, and to WebSocket backends without `kz:connect.request` `client` or `kz:proxy.protocol`", includes: func(s *Service) bool {
		o := &s.ConnectOptions
		return slices.ContainsFunc(s.Connects, func(u URI) bool {
			return slices.Contains(httpSchemes, u.Scheme) || u.webSocket() && !(s.Proxy != nil && o.ClientRequest && !o.NoOrigin) && !o.ProxyProtocol
		})
	}}

	udpFeeds = scope{name: "`udp` backends of a `broadcast`", includes: func(s *Service) bool {
		return s.Broadcast != nil && slices.ContainsFunc(s.Connects, func(u URI) bool { return u.Scheme == "udp" })
	}}
	dialedBackends = scope{name: "backends that are dialed over the network", includes: func(s *Service) bool {
		return slices.ContainsFunc(s.Connects, func(u URI) bool {
			under := s.Carrier(u).URI.Scheme
			return under == "tcp" || under == "udp" && s.Broadcast == nil || s.ConnectOptions.MaximumRedirects > 0
		})
	}}

	proxies          = scope{name: "`proxy` and `amqp.proxy`", includes: func(s *Service) bool { return s.Proxy != nil }}
	webSocketProxies = scope{name: "`proxy` with `ws` or `wss` backends", includes: func(s *Service) bool {
		return s.Proxy != nil && slices.ContainsFunc(s.Connects, URI.plainWebSocket)
	}}
	forwardingProxies = httpProxies.or(scope{name: "`proxy` with `kz:connect.request` or `kz:connect.probe`", includes: func(s *Service) bool {
		return s.Proxy != nil && (s.ConnectOptions.ClientRequest || s.Proxy.Upstream.Probe != "")
	}})
)

func connectSide(s *Service) (Transports, []URI) { return s.ConnectOptions.Transports, s.Connects }

var connectBlock = blockOf("connect-options",
	row("http.keepalive", Switch, "enabled", "Reuse backend connections").on(httpProxies),
	row("http.keepalive.timeout", Interval, "4 s", "Idle timeout of a backend connection. Keep it below the backend's own, often 5 s, or requests can hit a closing connection. Follows `ws.inactivity.timeout` if only that is set").zeroIsDefault().on(httpProxies),
	row("http.keepalive.connections", Integer, "", "Maximum [idle backend connections](backend-connections.md#idle-connections) of the service").unset("as many as recent requests needed").on(httpProxies),
	row("ws.inactivity.timeout", Interval, "0", "Idle timeout of a backend WebSocket. 0 disables it").needs(NewProcessForTunnels).on(webSocketBackends.or(httpProxies, outerGateways)),
	row("ws.version", Text, "rfc6455", "WebSocket version for the backend. `draft-75` is refused, and any other value means RFC 6455").on(webSocketBackends),
	row("ssl.ciphers", CSV, "", "Cipher suites for TLS backends").unset("Go's defaults").breaking("O-4", "").each(cipherFault).or("tls.ciphers").on(tlsBackends),
	row("ssl.protocols", CSV, "", "TLS versions for TLS backends").withKeywords(tlsVersions...).unset("Go's defaults").or("tls.protocols").on(tlsBackends),
	row("kz:ssl.groups", CSV, "", "[Key exchange groups](../tls.md#key-exchange-groups) to offer to TLS backends").unset("all").reading(tlsGroupList).on(tlsBackends),
	row("ssl.encryption", Switch, "enabled", "Disable it to connect to a secure URI in plain text").or("tls.encryption").on(secureBackends),
	row("http.maximum.redirects", Integer, "0", "Backend redirects to follow per request or connection. Further redirects are passed to the client of `http.proxy`, and fail a WebSocket connect").on(redirectingBackends),
	row("http.max.authentication.attempts", Integer, "0", "Retries after a backend's 401").as(Ignored, "a backend's 401 is passed on to the client"),
	row("udp.interface", Name, "", "Interface for a UDP backend").on(udpFeeds),
).with(transportRows(connectSide)...).with(outerRows...).with(
	connectRequestRow,
	oneOf("kz:connect.host", "back-end", "`Host` header for the backend: the backend's own, or the public host that the client requested", means("back-end", false), means("public", true)).on(forwardingProxies).
		when("public", plainBackends).inKaazingFiles("back-end"),
	row(sourceOption, Networks, "", "Source addresses for backend connections and health checks, such as `10.0.0.5,10.0.0.6`. A network stands for this host's addresses within it. Each adds about 28,000 connections to one backend address").unset("the system's choice").on(dialedBackends),
	fingerprintRow,
	row("kz:connect.via", Switch, "enabled", "Add a `Via` header, which enables loop detection. Some servers, including nginx, do not compress responses to requests with `Via`").on(httpProxies),
	row("kz:proxy.protocol", Switch, "disabled", "Send a PROXY protocol version 2 header, with the client IP and the user name in TLV 0xE1. Not with prepared connections").on(proxies),
).inAnyOrder().fills(ConnectOptions{})

func (l *loader) connectOptions(n *node, s settings, o *ConnectOptions) {
	s.fill(o)
	l.checkSources(n, s, o)
	o.Transports = l.transports(n, s)
	l.checkTLSVersions(n, s, "ssl.protocols", &o.TLS)
	l.checkTLSGroups(n, s, "kz:ssl.groups", o.TLS)
	if t := l.typeOf(n); o.ProxyProtocol && t != nil && t.shares {
		l.warnf(s.pos("kz:proxy.protocol"), "KZ-16", "%s: <kz:proxy.protocol> has no effect on the connections of type %s, which belong to no single client; remove it", l.service(n), t.name)
		o.ProxyProtocol = false
	}
	o.KeepaliveTimeout = l.keepalive(n, s, o.KeepaliveTimeout, o.InactivityTimeout)
	if s.has("http.keepalive.connections") && o.KeepaliveConnections == 0 {
		l.errorf(s.pos("http.keepalive.connections"), "O-6", "%s: <http.keepalive.connections> 0 keeps no connection; use a number above 0, or http.keepalive disabled", l.service(n))
	}
	if v := s.text("ws.version"); v == "draft-75" {
		l.errorf(s.pos("ws.version"), "KZ-3", "%s: <ws.version> draft-75 is not supported; use rfc6455", l.service(n))
	}
}
