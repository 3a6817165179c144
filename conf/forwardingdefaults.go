package conf

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// RequestForwarding is the value of kz:connect.request.
type RequestForwarding struct {
	ClientRequest bool // the backend gets the client's path, query and headers
	NoOrigin      bool // except Origin, and the gateway follows the backend's redirects itself
}

// The conditions under which a proxy describes its client to the backend by default.
var (
	firstHop = condition{"unless [an outer gateway has read the request](proxied-requests.md#behind-an-outer-gateway)", func(_ *node, s *Service) bool {
		return !s.AcceptOptions.BehindGateway
	}}

	// Behind an outer gateway, the client's host is only the name of the tunnel.
	plainBackends = condition{"if the client's request is forwarded with its `Origin`, for [most backends without TLS](proxied-requests.md#the-host-header)", func(_ *node, s *Service) bool {
		o := &s.ConnectOptions
		return (s.HTTPProxy != nil || o.ClientRequest && !o.NoOrigin) && !s.AcceptOptions.BehindGateway && slices.ContainsFunc(s.Connects, s.takesAnyHost)
	}}

	forwardableHandshakes = condition{"with only `ws` and `wss` backends, unless it prepares or defers connections", func(_ *node, s *Service) bool {
		return s.hasHandshakesToForward() && s.forwardingObstacle() == ""
	}}

	// The next gateway knows neither the public host nor the pages that this one admits, and would refuse them.
	indirectHandshakes = condition{"instead of `client` with a tunnel, a pipe or `http.maximum.redirects`", func(n *node, s *Service) bool {
		return forwardableHandshakes.holds(n, s) && (s.AcceptOptions.BehindGateway || s.ConnectOptions.MaximumRedirects > 0 || slices.ContainsFunc(s.Connects, s.pipesTo))
	}}

	// A proxy in front has checked the method and the path as they were sent. A balancer may serve a request itself.
	webSites = condition{"for an `http.proxy`, a `directory`, and a `balancer` with only `http` and `https` accepts", func(_ *node, s *Service) bool {
		return s.HTTPProxy != nil || s.Directory != nil || s.Type == "balancer" && !slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return !slices.Contains(httpSchemes, a.URI.Scheme) })
	}}
)

var connectRequestRow = oneOf("kz:connect.request", "own",
	"[Handshake](proxied-requests.md#websocket-handshakes) that `proxy` sends to a WebSocket backend. `own`: only the connect URI. `client`: the client's path, query, headers and cookies; the backend's response is passed back. `no-origin`: the same without `Origin`",
	means("own", RequestForwarding{}), means("client", RequestForwarding{ClientRequest: true}), means("no-origin", RequestForwarding{ClientRequest: true, NoOrigin: true})).
	on(webSocketProxies).when("client", forwardableHandshakes).when("no-origin", indirectHandshakes).inKaazingFiles("own")

var forwardedHeaderRow = oneOf("kz:forwarded.header", "remove",
	"Whether the backend gets [`Forwarded`](proxied-requests.md#the-forwarded-header) beside `X-Forwarded-*`. `remove` also drops one that the request has",
	means("send", false), means("remove", true)).
	on(scope{name: "services with `use-forwarded` `inject`", includes: func(s *Service) bool { return s.HTTPProxy != nil && s.HTTPProxy.InjectsForwarded() }}).
	inKaazingFiles("send")

// SendsPublicHost reports whether the backend u gets the client's Host header.
func (s *Service) SendsPublicHost(u URI) bool {
	return s.ConnectOptions.PublicHost && (!s.ConnectOptions.HostByBackend || s.takesAnyHost(u))
}

// applyConnectDefaults is [loader.applyDefaults] for the connect-options of a service.
func (l *loader) applyConnectDefaults(n *node, s *Service) {
	written, o := l.connectSettings(n), &s.ConnectOptions
	l.applyDefaults(n, s, written, o)
	o.HostByBackend = o.PublicHost && !written.overrides("kz:connect.host") && slices.ContainsFunc(s.Connects, func(u URI) bool { return !s.takesAnyHost(u) })
}

// takesAnyHost reports whether the backend u can be expected to accept the client's host. One with TLS expects the name
// in its certificate, and a service behind a tunnel or a pipe that of its accept.
func (s *Service) takesAnyHost(u URI) bool { return !u.Secure() && !s.pipesTo(u) }

// pipesTo reports whether the connect URI u leads into a tunnel or a pipe.
func (s *Service) pipesTo(u URI) bool { return s.Carrier(u).URI.Scheme == "pipe" }

// isBehindGateway reports whether every request for s has been read by a service at the other end of a tunnel or a pipe.
// A tunnel's name shows that by its scheme. With any other, the outer gateway may pass on what the client has written.
func (l *loader) isBehindGateway(s *Service) bool {
	return len(s.Accepts) > 0 && !slices.ContainsFunc(s.Accepts, func(a *Accept) bool {
		if a.Reversed {
			return !strings.HasPrefix(a.Bind.Pipe, "http:")
		}
		return a.Bind.Pipe == "" || l.carriesBytes(a.Bind.Pipe)
	})
}

// carriesBytes reports whether a service passes its clients' bytes into a pipe. It reads the elements, because that
// service may come later in the file.
func (l *loader) carriesBytes(pipe string) bool {
	if l.bytePipes != nil {
		return l.bytePipes[pipe]
	}
	l.bytePipes = make(map[string]bool)
	for _, n := range l.root.all("service") {
		options, transports := l.connectSettings(n), make(Transports)
		for _, layer := range layers {
			if u, err := ParseURI(options.text(layer + ".transport")); err == nil {
				transports[layer] = u
			}
		}
		for _, c := range slices.Concat(n.all("connect"), n.one("properties").all("connect"), l.poolNodeOf(n).all("connect")) {
			if u, err := ParseURI(c.text); err == nil && u.Raw() {
				if under, err := transports.Under(u); err == nil && under.URI.Scheme == "pipe" {
					l.bytePipes[under.URI.Host] = true
				}
			}
		}
	}
	return l.bytePipes[pipe]
}

// hasHandshakesToForward reports whether s is a proxy between clients that send a request and a WebSocket backend.
func (s *Service) hasHandshakesToForward() bool {
	return webSocketProxies.includes(s) && slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return !a.URI.Raw() })
}

// forwardingObstacle returns what keeps a proxy from forwarding its clients' handshakes, or "".
func (s *Service) forwardingObstacle() string {
	p := s.Proxy
	switch i := slices.IndexFunc(s.Connects, func(u URI) bool { return !u.plainWebSocket() }); {
	case i >= 0:
		return "<connect> " + s.Connects[i].String()
	case p.ConnectStrategy != mode.Deferred && slices.ContainsFunc(s.Connects, s.reverses): // an outer gateway prepares nothing
	case p.ConnectStrategy != mode.Immediate:
		return "<connect.strategy> " + wordFor(strategyWords, p.ConnectStrategy)
	case p.PreparedConnections > 0:
		return "<prepared.connection.count>"
	}
	return ""
}

// noteLostRequests says where the default of kz:connect.request cannot give the backend the query or the cookies.
func (l *loader) noteLostRequests(n *node, s *Service) {
	if l.kind == KaazingFile || l.connectSettings(n).overrides(connectRequestRow.Name) || !s.hasHandshakesToForward() {
		return
	}
	if obstacle := s.forwardingObstacle(); obstacle != "" {
		l.notef(n.pos, "%s: WebSocket backends get neither the query nor the cookies of a client, because of %s; remove that, or set <kz:connect.request> to own",
			l.service(n), obstacle)
	} else if s.ConnectOptions.NoOrigin && !s.AcceptOptions.BehindGateway && slices.ContainsFunc(s.CrossSite, func(c CrossSite) bool { return c.Origin == "*" }) {
		l.notef(n.pos, "%s: the backend gets no Origin, and therefore no cookies from the foreign pages that <allow-origin> * admits; list their origins, or set <kz:connect.request> to no-origin",
			l.service(n))
	}
}

// sendsHeader makes a header name the default of a row, for the services that send forwarding headers.
func (e Entry) sendsHeader(header string) Entry {
	return e.reading(nameOrNone).when(header, condition{
		"with `use-forwarded` `inject` or `kz:connect.request` other than `own`, " + firstHop.text + " or another option names that header",
		func(n *node, s *Service) bool {
			forwards := s.HTTPProxy != nil && s.HTTPProxy.InjectsForwarded() || s.Proxy != nil && s.ConnectOptions.ClientRequest && webSocketProxies.includes(s)
			return forwards && !s.AcceptOptions.BehindGateway && !namesRequestHeader(n.one("properties"), header)
		},
	})
}

// namesRequestHeader reports whether an option among a service's properties sets or removes a request header.
func namesRequestHeader(properties *node, header string) bool {
	for _, tag := range []string{userHeader, rolesHeader, clientIPHeader, prefixHeader, requestSet, requestRemove} {
		for _, c := range properties.all(tag) {
			names, _, _ := strings.Cut(c.text, ":")
			for name := range strings.FieldsSeq(strings.ReplaceAll(names, ",", " ")) {
				if foldHeader(name) == foldHeader(header) {
					return true
				}
			}
		}
	}
	return false
}
