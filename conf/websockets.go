package conf

import (
	"slices"
	"strings"
)

// webSocketsSuffix follows the name of an http.proxy in the name of the service for its WebSockets.
const webSocketsSuffix = "-websockets"

// webSocketsOf returns the proxy that takes the WebSockets of an http.proxy with kz:handover or kz:client.grace, and
// nil for any other service. An http.proxy relays bytes, whereas both must know where messages begin.
func (l *loader) webSocketsOf(n *node, httpProxy *Service) *Service {
	handsOver := handoverHTTPProxies.includes(httpProxy)
	if httpProxy.HTTPProxy == nil || !handsOver && httpProxy.HTTPProxy.Resume.Grace == 0 {
		return nil
	}
	p := settingsOf(l.typeOf(n).properties, n.one("properties"))
	if obstacle := l.handoverObstacle(httpProxy); obstacle != "" && handsOver {
		l.errorf(p.pos("kz:handover"), "KZ-16", "%s: <kz:handover> %s", l.service(n), obstacle)
		return nil
	} else if obstacle != "" {
		l.warnf(p.pos("kz:client.grace"), "KZ-16", "%s: <kz:client.grace> applies only to event streams here; for WebSockets it %s", l.service(n), obstacle)
		return nil
	}
	// KAAZING had no handover, so its default of passing a client's forwarding headers on does not apply.
	httpProxy.HTTPProxy.DescribesWebSockets = handsOver && !p.has("use-forwarded") && firstHop.holds(n, httpProxy)
	s := *httpProxy
	s.Site, s.OnlyResumable = httpProxy, !handsOver
	s.Name, s.Type, s.Accepts, s.Connects, s.Balances = httpProxy.Name+webSocketsSuffix, "proxy", nil, nil, nil
	for _, a := range httpProxy.Accepts {
		ws := *a
		ws.URI, ws.Without = asWebSocket(a.URI), Extended|Emulated // all plain requests stay the site's
		s.Accepts = append(s.Accepts, &ws)
	}
	for _, u := range httpProxy.Connects {
		s.Connects = append(s.Connects, asWebSocket(u))
	}
	s.Properties = Properties{Proxy: new(ProxyProperties)}
	settingsOf(l.types[s.Type].properties, n.one("properties")).fill(s.Proxy)
	// These have conditional defaults, which the site has and the elements lack.
	s.Proxy.Upstream, s.Proxy.Headers = httpProxy.HTTPProxy.Upstream, httpProxy.HTTPProxy.Headers
	s.Proxy.ForwardControl, s.Proxy.Resume = httpProxy.HTTPProxy.ForwardControl, httpProxy.HTTPProxy.Resume
	s.ConnectOptions.RequestForwarding, s.ConnectOptions.ProxyProtocol = RequestForwarding{ClientRequest: true}, false
	if o := l.acceptSettings(n); !o.has("ws.maximum.message.size") {
		s.AcceptOptions.MaximumMessageSize = exceptionOf[int64](o, "ws.maximum.message.size")
	}
	if len(s.CrossSite) == 0 && !s.Protected { // the back end judges the origin, as it does behind the site
		s.CrossSite = []CrossSite{{Origin: "*", Methods: []string{"GET"}, Pos: n.pos}}
	}
	return &s
}

// handoverObstacle says why the WebSockets of an http.proxy cannot be handed over, and what to do; "" if they can.
func (l *loader) handoverObstacle(httpProxy *Service) string {
	name := httpProxy.Name + webSocketsSuffix
	_, isTaken := l.serviceNames[name]
	switch {
	case slices.ContainsFunc(httpProxy.Connects, httpProxy.reverses):
		return "is not supported for the http.proxy of an outer gateway; move the option to the inner gateway's http.proxy"
	case slices.ContainsFunc(httpProxy.Accepts, l.hasTunneledWebSockets):
		return "has no effect, because another service accepts them under the same tunnel name; remove that service"
	case isTaken:
		return "needs the service name " + shown(name) + " for the WebSockets; rename the service that has it"
	}
	return ""
}

// hasTunneledWebSockets reports whether a is a tunnel name that the file also accepts as a ws or wss URI. Such a
// service may stand beside an inner http.proxy of the same name.
func (l *loader) hasTunneledWebSockets(a *Accept) bool {
	if a.Reversed && l.webSocketNames == nil {
		l.webSocketNames = make(map[string]bool)
		for _, n := range l.root.all("service") {
			for _, accept := range n.all("accept") {
				if u, err := ParseURI(accept.text); err == nil && strings.HasPrefix(u.Scheme, "ws") {
					l.webSocketNames[u.reverseName()] = true
				}
			}
		}
	}
	return a.Reversed && l.webSocketNames[a.URI.reverseName()]
}

// asWebSocket turns an http or https URI into ws or wss.
func asWebSocket(u URI) URI {
	u.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	return u
}
