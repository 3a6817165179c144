package conf

import "github.com/kzfast/kzfast/internal/session/mode"

var (
	decodingProxies = scope{name: "a `proxy` between WebSockets, and to " + framingSites.name, includes: func(s *Service) bool {
		return framingSites.includes(s) || s.Proxy != nil && webSocketAccepts.includes(s) && webSocketBackends.includes(s)
	}}

	// Only a backend that responds before the client is accepted can decide on compression.
	forwardedHandshakes = condition{"for an `http.proxy` with `kz:handover` or `kz:client.grace`, and for a `proxy` " + forwardableHandshakes.text, func(n *node, s *Service) bool {
		return framingSites.includes(s) || forwardableHandshakes.holds(n, s)
	}}
)

var controlFramesRow = oneOf("kz:control.frames", "forward", "`forward` passes [pings, pongs and Close frames without a code](websocket-proxying.md) between client and backend. With `local`, the gateway answers pings, and sends 1000 for a missing code",
	means("local", false), means("forward", true)).on(decodingProxies)

var webSocketCompressionRow = oneOf("kz:ws.compression", "disabled", "Negotiate `permessage-deflate`: always (`enabled`), or [if the backend does](websocket-proxying.md#compression) (`back-end`)",
	means("enabled", mode.GatewayCompression), means("disabled", mode.NoCompression), means("back-end", mode.BackendCompression)).
	on(webSocketAccepts.or(framingSites), notBalancers).when("back-end", forwardedHandshakes)
