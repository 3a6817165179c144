package rulestest

// A violation is a reason to refuse a request. A subprotocol is none: every service type admits a client that offers others.
type violation string

const (
	deniedNetwork  violation = "network"
	handshakeRate  violation = "rate"
	pathBelow      violation = "path"
	serviceStopped violation = "stopped"
	foreignOrigin  violation = "origin"
	wrongLogin     violation = "login"
	malformed      violation = "malformed"
	memberDraining violation = "drain"
	memberFull     violation = "full"
	tooManyOpen    violation = "connections"
)

// A refusal is the response to a violation, as [describe] writes it.
type refusal struct {
	violation
	response string
}

// notPinned stands for a response that may be anything. The violations above it still come first.
const notPinned = ""

// An order lists the refusals of a path. A request with several violations gets the response to the first.
type order struct {
	path
	refusals       []refusal
	closesWhenFull bool // a full member closes the connection, whichever refusal it sends
}

var orders = []order{
	{path: path{name: "websocket", carrier: webSocket, service: proxyTo("tcp")}, closesWhenFull: true, refusals: []refusal{
		{deniedNetwork, "403"},
		{handshakeRate, "429 retry-after"},
		{pathBelow, "404"},
		{serviceStopped, "503 retry-after"},
		{foreignOrigin, "403"},
		{wrongLogin, "401 cors challenge"},
		{malformed, "426 cors"},
		{memberDraining, "503 cors retry-after"},
		{memberFull, "503 cors retry-after"},
		{tooManyOpen, "429 cors retry-after"},
	}},
	{path: path{name: "extended", carrier: extendedWebSocket, service: proxyTo("tcp")}, closesWhenFull: true, refusals: []refusal{
		{deniedNetwork, "403"},
		{handshakeRate, "429 retry-after"},
		{pathBelow, "404"},
		{serviceStopped, "503 retry-after"},
		{foreignOrigin, "403"},
		{malformed, "426 cors"},
		{memberDraining, "503 cors retry-after"},
		{memberFull, "503 cors retry-after"},
		{tooManyOpen, "429 cors retry-after"},
		{wrongLogin, "401 inner cors challenge"},
	}},
	{path: path{name: "emulated", carrier: emulatedWebSocket, service: proxyTo("tcp")}, refusals: []refusal{
		{pathBelow, "404 closes"},
		{foreignOrigin, "403 closes"},
		{serviceStopped, "404 cors"},
		{deniedNetwork, "403"},
		{handshakeRate, "429 cors retry-after"},
		{wrongLogin, "401 cors challenge"},
		{malformed, "400 cors"},
		{memberDraining, "503 cors retry-after"},
		{memberFull, "503 cors retry-after"},
		{tooManyOpen, "429 cors retry-after"},
	}},
	{path: path{name: "eventsource", carrier: eventSource, service: proxyTo("tcp")}, refusals: []refusal{
		{foreignOrigin, "403 closes"},
		{pathBelow, "404 cors"},
		{malformed, "405 cors"},
		{deniedNetwork, "403"},
		{handshakeRate, "200 cors reconnect closes"},
		{wrongLogin, "401 cors challenge"},
		{serviceStopped, "200 cors reconnect closes"},
		{memberDraining, "200 cors reconnect closes"},
		{memberFull, "200 cors reconnect closes"},
		{tooManyOpen, "200 cors reconnect closes"},
	}},
	{path: path{name: "vendor-events", carrier: vendorEventStream, service: proxyTo("tcp")}, refusals: []refusal{
		{foreignOrigin, "403 closes"},
		{pathBelow, "404 cors"},
		{malformed, "405 cors"},
		{deniedNetwork, "403"},
		{handshakeRate, "429 cors retry-after"},
		{wrongLogin, "401 cors challenge"},
		{serviceStopped, "404 cors"},
		{memberDraining, "503 cors retry-after"},
		{memberFull, "503 cors retry-after"},
		{tooManyOpen, "429 cors retry-after"},
	}},
	{path: path{name: "request", carrier: streamRequest, service: httpProxyTo("http", "stream")}, refusals: requestRefusals},
	{path: path{name: "request-h2", carrier: streamRequest, service: httpProxyTo("http", "stream"), http2: true}, refusals: requestRefusals},
	{path: path{name: "download", carrier: download, service: largeFile}, refusals: requestRefusals},
	{path: path{name: "httpproxy-websocket", carrier: webSocket, service: httpProxyTo("http", "chat")}, closesWhenFull: true, refusals: []refusal{
		{serviceStopped, "404"},
		{memberDraining, "503 retry-after"},
		{foreignOrigin, "403 closes"},
		{deniedNetwork, "403"},
		{handshakeRate, "429 cors retry-after"},
		{wrongLogin, "401 cors challenge"},
		{memberFull, notPinned},
		{tooManyOpen, "429 cors retry-after"},
	}},
	{path: path{name: "balancer", carrier: webSocket, service: proxyTo("tcp"), route: balanced}, closesWhenFull: true, refusals: []refusal{
		{pathBelow, "404"},
		{foreignOrigin, "403"},
		{wrongLogin, "401 cors challenge"},
		{malformed, "426 cors"},
		{serviceStopped, "503 cors retry-after"},
		{memberDraining, "503 cors retry-after"},
		{memberFull, "503 cors retry-after"},
		{deniedNetwork, "403"},
		{handshakeRate, "429 cors retry-after"},
		{tooManyOpen, "429 cors retry-after"},
	}},
}

var requestRefusals = []refusal{
	{serviceStopped, "404 closes"},
	{foreignOrigin, "403 closes"},
	{deniedNetwork, "403"},
	{handshakeRate, "429 cors retry-after"},
	{wrongLogin, "401 cors challenge"},
	{memberFull, notPinned},
	{tooManyOpen, "429 cors retry-after"},
	{memberDraining, notPinned}, // requests are still served
}
