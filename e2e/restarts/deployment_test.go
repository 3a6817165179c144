//go:build linux

package restarts

import (
	"cmp"
	"time"
)

// A deployment is gateways with the same configuration, the way in which clients find them, and their backends.
//
// Each gateway has four services, on a port each: an http.proxy for pages and sessions, and a proxy each for WebSockets,
// for TCP clients and for the story's stream.
type deployment struct {
	name        string
	gateways    int
	entrance    entrance
	isCluster   bool
	hasBalancer bool   // for the WebSockets
	affinity    string // of that balancer; empty for the default
	socketsVia  socketService
	upstream    upstream
	settings    string // further children of kz:gateway
}

var (
	oneGateway      = deployment{name: "single", gateways: 1}
	behindTCPChecks = deployment{name: "tcp-checks", gateways: 2, entrance: tcpChecks}
	behindReady     = deployment{name: "ready", gateways: 2, entrance: readyChecks, isCluster: true}
	behindDNS       = deployment{name: "dns", gateways: 3, entrance: roundRobinDNS, isCluster: true, hasBalancer: true}
	behindFloating  = deployment{name: "floating", gateways: 3, entrance: floatingAddress, isCluster: true, hasBalancer: true}
)

// drainTimeout is the kz:drain.timeout of all gateways, and the deadline of their drains.
const drainTimeout = 10 * time.Second

// A socketService says which service has the WebSockets.
type socketService int

const (
	ownPort   socketService = iota // a proxy on a port of its own
	pagesPort                      // a proxy on the port of the pages
	httpProxy                      // the http.proxy itself
)

// An upstream describes the backends of the services, apart from that of the stream. The zero value is three healthy
// backends, which get their clients by least connections.
type upstream struct {
	count       int
	weights     []int // 0 marks a backup
	hasProbe    bool  // an active health check
	isSticky    bool  // the pages go by the cookie of the session
	isTLS       bool
	hasHandover bool
	isNamed     bool // the backends are the addresses of one DNS name
	startsLate  bool // they do not run before the operation starts them

	isSocketIO        bool // the backends are Socket.IO servers
	hasSocketSessions bool // they start or continue a session in each WebSocket handshake
	// policy has the properties that replace least connections for pages and WebSockets, and haproxyPolicy the lines.
	policy, haproxyPolicy []string

	// hasStandby gives all clients to the first backend that works. Each has few workers and a short listen queue.
	hasStandby bool
	// isPerGateway gives each gateway a backend of its own for the WebSockets.
	isPerGateway bool
	// holdsClients gives the gateways a kz:connect.retry.duration as long as HAProxy's retries.
	holdsClients bool
	// options alternates between the names and values of further properties of the services for pages and WebSockets.
	options []string
}

func (u upstream) size() int { return cmp.Or(u.count, 3) }

func (u upstream) isBackup(i int) bool { return u.weights != nil && u.weights[i] == 0 }

func (d deployment) withoutBalancer() deployment {
	d.name, d.hasBalancer = d.name+"-no-balancer", false
	return d
}

func (d deployment) withSharedPort() deployment {
	d.name, d.socketsVia = d.name+"-shared-port", pagesPort
	return d
}
