//go:build linux

package congestion

// A path is a way from a client to a backend.
type path struct {
	name     string
	topology topology
	service  string // the type of the service
	client   clientKind
	backend  backendKind
}

// A topology says which gateways run.
type topology int

const (
	noGateway  topology = iota
	oneGateway          // it has the service
	relayed             // the first member has a balancer, and relays to the service of the second
	tunneled            // the first gateway is the outer end of a reverse tunnel, and the second is the inner end
)

type clientKind int

const (
	nativeClient    clientKind = iota // RFC 6455
	resumableClient                   // RFC 6455 with the protocol of kz:client.grace
	emulatedClient                    // KAAZING's WSE
)

type backendKind int

const (
	webSocketBackend  backendKind = iota
	restartingBackend             // a WebSocket server that uses kz:handover
	tcpBackend
	feedBackend // the WebSocket feed of a broadcast
	noBackend   // the service echoes
)

var direct = path{name: "direct"}

// paths are those through a gateway. One that is listed twice gets twice as many scripts.
var paths = []path{
	{"proxy", oneGateway, "proxy", nativeClient, webSocketBackend},
	{"proxy", oneGateway, "proxy", nativeClient, webSocketBackend},
	{"tcp", oneGateway, "proxy", nativeClient, tcpBackend},
	{"http.proxy", oneGateway, "http.proxy", nativeClient, webSocketBackend},
	{"echo", oneGateway, "echo", nativeClient, noBackend},
	{"broadcast", oneGateway, "broadcast", nativeClient, feedBackend},
	{"relay", relayed, "proxy", nativeClient, webSocketBackend},
	{"tunnel", tunneled, "proxy", nativeClient, webSocketBackend},
	{"grace", oneGateway, "proxy", resumableClient, webSocketBackend},
	{"handover", oneGateway, "proxy", nativeClient, restartingBackend},
	{"wse", oneGateway, "proxy", emulatedClient, webSocketBackend},
}

// hasWebSocketPeer reports whether the client's messages and its Close are meant for a WebSocket backend.
func (p path) hasWebSocketPeer() bool {
	return p.backend == webSocketBackend || p.backend == restartingBackend
}
