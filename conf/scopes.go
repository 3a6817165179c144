package conf

import (
	"maps"
	"slices"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// The scopes that several options share. One that only a few neighbors need stands in the file of their rows.
var (
	httpAccepts      = acceptsWith("`http`, `ws` and `sse` accepts", func(a *Accept) bool { return !a.URI.Raw() })
	webSocketAccepts = acceptsWith("WebSocket accepts", func(a *Accept) bool { return a.URI.webSocket() })
	streamAccepts    = acceptsWith("all accepts but `udp`", func(a *Accept) bool { return a.URI.Scheme != "udp" })
	udpAccepts       = acceptsWith("`udp` accepts", func(a *Accept) bool { return a.URI.Scheme == "udp" })
	tlsAccepts       = acceptsWith("accepts where TLS ends", func(a *Accept) bool { return a.TLS })
	tcpPorts         = acceptsWith("accepts on a TCP port", func(a *Accept) bool { return a.URI.Scheme != "udp" && a.Bind.Pipe == "" })
	sessionAccepts   = acceptsWith("all accepts but `http`", func(a *Accept) bool { return !slices.Contains(httpSchemes, a.URI.Scheme) })
	sendingAccepts   = acceptsWith("all accepts but `http` and `sse`", func(a *Accept) bool { return a.URI.Raw() || a.URI.webSocket() })
	innerGateways    = acceptsWith("an inner gateway's tunnels", func(a *Accept) bool { return a.Reversed })

	webSocketBackends = backendsWith("WebSocket backends", func(u URI, _ Carrier) bool { return u.webSocket() })
	outerGateways     = backendsWith("an outer gateway's tunnels", func(_ URI, c Carrier) bool { return c.Reversed })

	httpProxies = ofType("http.proxy")

	// An http.proxy relays the bytes of a WebSocket, unless a handover makes it read the messages.
	handoverHTTPProxies = scope{name: "`http.proxy` with `kz:handover`", includes: func(s *Service) bool {
		return s.HTTPProxy != nil && s.HTTPProxy.Handover != mode.NoHandover
	}}
	sendingMessages   = webSocketAccepts.or(udpAccepts, httpProxies)
	webSocketMessages = webSocketAccepts.or(handoverHTTPProxies)

	// A client that a balancer serves itself gets the options of the balanced service.
	notBalancers = scope{
		name: "types other than `balancer`", includes: func(s *Service) bool { return s.Type != "balancer" },
		warning: " on a balancer; write it in the balanced services",
	}
)

func ofType(name string) scope {
	return scope{name: "the type `" + name + "`", includes: func(s *Service) bool { return s.Type == name }}
}

// acceptsWith returns the services that have such an accept.
func acceptsWith(name string, match func(*Accept) bool) scope {
	return scope{name: name, includes: func(s *Service) bool { return slices.ContainsFunc(s.Accepts, match) }}
}

// backendsWith returns the services that have such a backend.
func backendsWith(name string, match func(URI, Carrier) bool) scope {
	return scope{name: name, includes: func(s *Service) bool {
		return slices.ContainsFunc(s.Connects, func(u URI) bool { return match(u, s.Carrier(u)) })
	}}
}

// needing returns the services in which another option is set so that this one matters.
func needing(option, remedy string, includes func(*Service) bool) scope {
	return scope{name: "services with `" + option + "`", includes: includes, warning: " without <" + option + ">; " + remedy}
}

// usingLayer returns the services that a transport option moves, on the side whose options and URIs are given. The
// transports of tunnels have checks of their own.
func usingLayer(layer string, side func(*Service) (Transports, []URI)) scope {
	return scope{name: "URIs that run over that layer", includes: func(s *Service) bool {
		with, all := side(s)
		without := maps.Clone(with)
		delete(without, layer)
		return slices.ContainsFunc(all, func(u URI) bool {
			moved, _ := with.Under(u)
			unmoved, _ := without.Under(u)
			return moved != unmoved || moved.Reversed
		})
	}}
}
