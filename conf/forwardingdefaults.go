package conf

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// The conditions under which a proxy describes its client to the backend by default.
var (
	// Behind a tunnel or a pipe, the service in front has described the client already.
	firstHop = condition{"unless clients arrive by a tunnel or a pipe", func(_ *node, s *Service) bool { return s.isFirstHop() }}

	// A backend with TLS expects the name in its certificate, and a service behind a tunnel or a pipe that of its
	// accept.
	plainBackends = condition{"if the client's request is forwarded without TLS, a tunnel or a pipe", func(_ *node, s *Service) bool {
		return (s.HTTPProxy != nil || s.ConnectOptions.ClientRequest) && s.isOnlyHop() && !slices.ContainsFunc(s.Connects, URI.Secure)
	}}

	directWebSockets = condition{
		"between WebSocket clients and backends, without a tunnel, a pipe, `http.maximum.redirects`, `prepared.connection.count` or another `connect.strategy`",
		func(_ *node, s *Service) bool {
			return s.Proxy != nil && s.Proxy.ConnectStrategy == mode.Immediate && s.Proxy.PreparedConnections == 0 &&
				s.ConnectOptions.MaximumRedirects == 0 && s.isOnlyHop() &&
				!slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return !a.URI.webSocket() }) &&
				!slices.ContainsFunc(s.Connects, func(u URI) bool { return !u.plainWebSocket() })
		},
	}
)

var forwardedHeaderRow = oneOf("kz:forwarded.header", "remove",
	"Whether the backend gets [`Forwarded`](proxied-requests.md#the-forwarded-header) beside `X-Forwarded-*`. `remove` also drops one that the request has",
	means("send", false), means("remove", true)).
	on(scope{name: "services with `use-forwarded` `inject`", includes: func(s *Service) bool { return s.HTTPProxy != nil && s.HTTPProxy.InjectsForwarded() }}).
	inKaazingFiles("send")

func (s *Service) isFirstHop() bool {
	return !slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return a.Bind.Pipe != "" })
}

func (s *Service) isOnlyHop() bool {
	return s.isFirstHop() && !slices.ContainsFunc(s.Connects, func(u URI) bool { return s.Carrier(u).URI.Scheme == "pipe" })
}

// sendsHeader makes a header name the default of a row, for the services that send forwarding headers.
func (e Entry) sendsHeader(header string) Entry {
	return e.reading(nameOrNone).when(header, condition{
		"with `use-forwarded` `inject` or `kz:connect.request` `client`, " + firstHop.text + ", or another option names that header",
		func(n *node, s *Service) bool {
			forwards := s.HTTPProxy != nil && s.HTTPProxy.InjectsForwarded() || s.Proxy != nil && s.ConnectOptions.ClientRequest && webSocketProxies.includes(s)
			return forwards && s.isFirstHop() && !namesRequestHeader(n.one("properties"), header)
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
