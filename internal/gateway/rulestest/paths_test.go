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

// A route is what lies between a client and the service.
type route int

const (
	direct   route = iota
	balanced       // a balancer on the same member
	relayed        // a balancer on another member
	tunneled       // an outer gateway and a reverse tunnel
)

func (r route) isIndirect() bool { return r != direct }

// A state is how far a client has come.
type state int

const (
	served        state = iota
	idle                // its request is complete, and it keeps the connection for the next
	queued              // kz:connect.maximum is reached
	dialing             // its backend connection is being opened
	inHandover          // its backend has restarted, and the gateway holds its messages
	awaitingLogin       // the login server has not responded
)

func (s state) properties() string {
	switch s {
	case queued:
		return element("kz:connect.maximum", "1")
	case inHandover:
		return element("kz:handover", "restart")
	}
	return ""
}

var (
	echo      = service{kind: "echo"}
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
