package rulestest

import "cmp"

// A path is a way by which a client reaches a service, and the state in which a rule finds the client there.
type path struct {
	name          string
	carrier       *carrier
	service       service
	route         route
	state         state
	tls           bool // also where the rule needs none
	http2         bool
	proxyProtocol bool
}

var paths = []path{
	{name: "ws-echo", carrier: webSocket, service: echo},
	{name: "ws-echo-tls", carrier: webSocket, service: echo, tls: true},
	{name: "ws-echo-proxyprotocol", carrier: webSocket, service: echo, proxyProtocol: true},
	{name: "ws-proxy", carrier: webSocket, service: proxyTo("ws")},
	{name: "ws-proxy-tcp", carrier: webSocket, service: proxyTo("tcp")},
	{name: "ws-forward", carrier: webSocket, service: forwardingTo("ws")},
	{name: "ws-broadcast", carrier: webSocket, service: broadcast},
	{name: "ws-httpproxy", carrier: webSocket, service: httpProxyTo("http", "chat")},
	{name: "ws-balanced", carrier: webSocket, service: proxyTo("ws"), route: balanced},
	{name: "ws-relayed", carrier: webSocket, service: proxyTo("ws"), route: relayed},
	{name: "ws-tunneled", carrier: webSocket, service: proxyTo("ws"), route: tunneled},
	{name: "extended-proxy", carrier: extendedWebSocket, service: proxyTo("ws")},
	{name: "emulated-proxy", carrier: emulatedWebSocket, service: proxyTo("ws")},
	{name: "emulated-echo-h2", carrier: emulatedWebSocket, service: echo, http2: true},
	{name: "events-proxy", carrier: eventSource, service: proxyTo("ws")},
	{name: "events-broadcast-h2", carrier: eventSource, service: broadcast, http2: true},
	{name: "events-balanced", carrier: eventSource, service: broadcast, route: balanced},
	{name: "upgrade-httpproxy", carrier: otherUpgrade, service: httpProxyTo("http", "other")},
	{name: "stream-httpproxy", carrier: streamRequest, service: httpProxyTo("http", "stream")},
	{name: "stream-httpproxy-h2", carrier: streamRequest, service: httpProxyTo("http", "stream"), http2: true},
	{name: "stream-proxy", carrier: streamPost, service: proxyTo("tcp")},
	{name: "stream-proxy-h2", carrier: streamPost, service: proxyTo("tcp"), http2: true},
	{name: "download", carrier: download, service: largeFile},
	{name: "download-h2", carrier: download, service: largeFile, http2: true},
	{name: "tcp-proxy", carrier: tcpStream, service: proxyTo("tcp")},
	{name: "ssl-echo", carrier: tcpStream, service: echo, tls: true},
	{name: "udp-proxy", carrier: udpFlow, service: proxyTo("tcp")},

	{name: "peer-ws-forward-tls", carrier: webSocket, service: forwardingTo("wss"), route: throughPeer, tls: true},
	{name: "peer-stream-httpproxy-h2", carrier: streamRequest, service: httpProxyTo("http", "stream"), route: throughPeer, http2: true},
	{name: "peer-stream-proxy", carrier: streamPost, service: proxyTo("tcp"), route: throughPeer},
	{name: "peer-tcp-proxy", carrier: tcpStream, service: proxyTo("tcp"), route: throughPeer},

	{name: "idle-httpproxy", state: idle, carrier: shortRequest, service: httpProxyTo("http", "page")},
	{name: "idle-httpproxy-h2", state: idle, carrier: shortRequest, service: httpProxyTo("http", "page"), http2: true},
	{name: "idle-file", state: idle, carrier: shortRequest, service: smallFile},
	{name: "idle-redirect", state: idle, carrier: shortRequest, service: redirect},
	{name: "idle-echo", state: idle, carrier: shortRequest, service: httpEcho},

	{name: "queued-ws-proxy", state: queued, carrier: webSocket, service: proxyTo("ws")},
	{name: "queued-ws-forward", state: queued, carrier: webSocket, service: forwardingTo("ws")},
	{name: "queued-ws-httpproxy", state: queued, carrier: webSocket, service: httpProxyTo("http", "chat")},
	{name: "queued-stream-httpproxy", state: queued, carrier: streamRequest, service: httpProxyTo("http", "stream")},
	{name: "queued-stream-proxy", state: queued, carrier: streamPost, service: proxyTo("tcp")},
	{name: "queued-tcp-proxy", state: queued, carrier: tcpStream, service: proxyTo("tcp")},

	{name: "dialing-ws-proxy", state: dialing, carrier: webSocket, service: proxyTo("wss")},
	{name: "dialing-ws-forward", state: dialing, carrier: webSocket, service: forwardingTo("wss")},
	{name: "dialing-ws-httpproxy", state: dialing, carrier: webSocket, service: httpProxyTo("https", "chat")},
	{name: "dialing-stream-httpproxy", state: dialing, carrier: streamRequest, service: httpProxyTo("https", "stream")},
	{name: "handover-ws-proxy", state: inHandover, carrier: webSocket, service: proxyTo("wss")},

	{name: "login-ws-proxy", state: awaitingLogin, carrier: webSocket, service: proxyTo("ws")},
	{name: "login-extended-proxy", state: awaitingLogin, carrier: extendedWebSocket, service: proxyTo("ws")},
	{name: "login-stream-httpproxy", state: awaitingLogin, carrier: streamRequest, service: httpProxyTo("http", "stream")},
}

// A service is a service type with what it needs.
type service struct {
	kind           string
	scheme         string // of its accept URI, if that is not the carrier's
	properties     string
	connectOptions string
	backend        string // the scheme of its connect URI; "" for none
	backendPath    string
	target         string // what clients request below its accept URI
	status         int    // of a served request, if that is not the carrier's
}

func (s service) hasTLSBackend() bool {
	return s.backend == "ssl" || s.backend == "wss" || s.backend == "https"
}

func (p path) successStatus() int { return cmp.Or(p.service.status, p.carrier.success) }

var (
	echo      = service{kind: "echo"}
	httpEcho  = service{kind: "echo", scheme: "http"}
	broadcast = service{kind: "broadcast", backend: "tcp", properties: element("on.client.message", "broadcast")}
	smallFile = service{kind: "directory", target: "small"}
	largeFile = service{kind: "directory", target: "large"}
	redirect  = service{kind: "http.redirect", status: 302, properties: element("location", "http://example.com/") + element("status-code", "302")}
)

// proxyTo admits a client before the backend has responded.
func proxyTo(backend string) service { return service{kind: "proxy", backend: backend} }

// forwardingTo passes a client's handshake on, and responds when the backend has.
func forwardingTo(backend string) service {
	return service{kind: "proxy", backend: backend, connectOptions: element("kz:connect.request", "client")}
}

func httpProxyTo(backend, target string) service {
	return service{kind: "http.proxy", scheme: "http", backend: backend, backendPath: "/", target: target}
}

// isAdmittedWhileWaiting reports whether a client gets its response before it has a backend.
func (p path) isAdmittedWhileWaiting() bool {
	return p.service.kind == "proxy" && p.service.connectOptions == "" && p.carrier.holds == holdsSession && p.state != awaitingLogin
}
