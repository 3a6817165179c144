//go:build linux

package sessions

import (
	"fmt"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

// The defaults of two limits that the oracle takes for promises.
const (
	stopTimeout    = 30 * time.Second // kz:drain.timeout
	silenceTimeout = 8 * time.Second  // kz:silence.timeout
)

// Hosts and ports.
const (
	front   = "front"
	back    = "back"
	public  = "public" // the name of a balancer
	anyHost = "any"    // an inner tier accepts whatever host its clients have asked for

	clusterPort = 5942
	tunnelPort  = 8100
)

// A route is the way of one session through the gateways. It has the same port on every host.
type route struct {
	name            string // of its services
	client, backend string // the carriers
	backendHost     string
	port            int
}

// A service is a service element. Its lists alternate between names and values.
type service struct {
	name, kind, accept, connect, balance      string
	properties, acceptOptions, connectOptions []string
	needsLogin                                bool
}

// config returns the configuration file of a gateway.
func (d *deployment) config(host string) string {
	var b strings.Builder
	b.WriteString(`<gateway-config xmlns:kz="urn:kzfast:config:1">` + "\n")
	if d.Is("path", "relay") {
		member := func(host string) string { return "tcp://" + address(d.world, host, clusterPort) }
		b.WriteString(elements("cluster", elements("name", "sessions", "accept", member(host),
			"connect", member(front), "connect", member(back), "kz:key-file", d.keyFile())))
	}
	for _, r := range d.routes {
		for _, s := range d.services(host, r) {
			b.WriteString(s.String())
		}
	}
	if d.Is("http", "2") && host == front {
		b.WriteString(d.neighborService(d.routes[0]).String())
	}
	b.WriteString(elements("security", d.security(), "kz:gateway", d.gatewayOptions()))
	return b.String() + "</gateway-config>\n"
}

func (d *deployment) security() (xml string) {
	if d.Is("tls", "on") {
		xml = elements("keystore", elements("file", d.keystoreFile()), "truststore", elements("file", d.world.CAFile()))
	}
	if d.Is("event", "revocation") {
		module := elements("type", "file", "success", "required", "options", elements("file", d.usersFile()))
		authentication := elements("http-challenge-scheme", "Basic", "login-modules", elements("login-module", module))
		xml += elements("realm", elements("name", "users", "description", "Users", "authentication", authentication))
	}
	return xml
}

func (d *deployment) gatewayOptions() string {
	switch d.Get("option") {
	case "two-loops":
		return elements("kz:loops", "2")
	case "small-buffers":
		return elements("kz:loops", "1", "kz:kernel.buffer", "64k")
	case "gradual":
		return elements("kz:loops", "1", "kz:drain.mode", "gradual")
	default:
		return elements("kz:loops", "1")
	}
}

// services returns what a gateway has for a route.
func (d *deployment) services(host string, r route) []service {
	switch d.Get("path") {
	case "relay":
		return d.relayServices(host, r)
	case "tunnel":
		return []service{d.tunnelService(host, r)}
	case "hop":
		return []service{d.hopService(host, r)}
	case "tiers":
		return []service{d.tierService(host, r)}
	default:
		return []service{d.faceClient(d.newService(host, r, r.client, r.backendHost), r)}
	}
}

func (d *deployment) relayServices(host string, r route) []service {
	s := d.faceClient(d.newService(host, r, r.client, r.backendHost), r)
	scheme, _, _ := strings.Cut(s.accept, ":")
	balancer := service{
		name: r.name + "-balancer", kind: "balancer", accept: scheme + "://" + address(d.world, public, r.port) + "/",
		properties: []string{"kz:balancer.mode", "relay"}, acceptOptions: []string{scheme + ".bind", address(d.world, host, r.port)},
	}
	if host == front {
		return []service{balancer}
	}
	s.balance = balancer.accept
	return []service{balancer, s}
}

// tunnelService has the tunnel carry the backend's protocol.
func (d *deployment) tunnelService(host string, r route) service {
	name := uri(r.backend, false, fmt.Sprint("office:", r.port))
	options := []string{"kz:reverse", d.uri("websocket", front, tunnelPort), "kz:reverse.key", d.keyFile()}
	if host == front {
		s := d.faceClient(d.newService(host, r, r.client, back), r)
		s.connect, s.connectOptions = name, options
		return s
	}
	s := d.newService(host, r, r.backend, r.backendHost)
	s.accept, s.acceptOptions = name, options
	return s
}

// tierService speaks the backend's protocol between the tiers. A resumable session is at the inner one, as the recipe has it.
func (d *deployment) tierService(host string, r route) service {
	switch {
	case r.client == "resumable" && host == front:
		r.backend = "http"
		return d.newService(host, r, "request", back)
	case r.client == "resumable":
		return d.faceClient(d.newService(anyHost, r, r.client, r.backendHost), r)
	case host == front:
		return d.faceClient(d.newService(host, r, r.client, back), r)
	default:
		return d.newService(anyHost, r, r.backend, r.backendHost)
	}
}

// hopService speaks WebSocket between two gateways.
func (d *deployment) hopService(host string, r route) service {
	if host == back {
		return d.newService(anyHost, r, "websocket", r.backendHost)
	}
	r.backend = "websocket"
	return d.newService(host, r, r.client, back)
}

// newService returns a service that accepts a carrier, and connects to the next host with the carrier of the route's backend.
func (d *deployment) newService(host string, r route, accepted, next string) service {
	s := service{name: r.name, kind: "proxy", accept: d.uri(accepted, host, r.port), connect: d.uri(r.backend, next, r.port)}
	switch {
	case r.backend == "http" || d.Is("path", "http.proxy"):
		s.kind, s.accept, s.connect = "http.proxy", d.uri("http", host, r.port), d.uri("http", next, r.port)
	case r.backend == "tcp" && accepted != "tcp":
		s.properties = []string{"kz:outage", "failure"} // a FIN is the regular end of these backends
	case d.Is("option", "local-pings") && r.backend == "websocket" && (accepted == "websocket" || accepted == "resumable"):
		s.properties = []string{"kz:control.frames", "local"}
	}
	if d.Is("path", "handover") {
		s.properties = append(s.properties, "kz:handover", "resume", "kz:handover.memory", "4M")
	}
	forwardsHandshake := s.kind == "proxy" && r.backend == "websocket" && accepted != "tcp" && accepted != "events"
	if forwardsHandshake && d.delaysBackend() {
		s.connectOptions = []string{"kz:connect.request", "own"} // or the client would wait for the backend
	}
	return s
}

// faceClient adds the settings of the service that ends the client's protocol.
func (d *deployment) faceClient(s service, r route) service {
	if r.client == "resumable" {
		s.properties = append(s.properties, "kz:client.grace", "5 s")
		if d.Is("window", "small") {
			s.properties = append(s.properties, "kz:client.window", fmt.Sprint(smallWindowBytes))
		}
	}
	if d.Is("compression", "gateway", "both") && r.name == subjectService {
		s.acceptOptions = append(s.acceptOptions, "kz:ws.compression", "enabled")
	}
	s.needsLogin = d.Is("event", "revocation") && r.name == subjectService
	return s
}

func (s service) String() string {
	body := elements("name", s.name, "accept", s.accept, "connect", s.connect, "balance", s.balance, "type", s.kind,
		"properties", elements(s.properties...), "accept-options", elements(s.acceptOptions...), "connect-options", elements(s.connectOptions...))
	if s.needsLogin {
		body += elements("realm-name", "users", "authorization-constraint", elements("require-role", "AUTHORIZED"))
	}
	return elements("service", body) + "\n"
}

// uri returns the URI of a port on a host.
func (d *deployment) uri(carrier, host string, port int) string {
	return uri(carrier, d.Is("tls", "on"), address(d.world, host, port))
}

func uri(carrier string, isSecure bool, address string) string {
	u := scheme(carrier, isSecure) + "://" + address
	if carrier != "tcp" {
		u += "/"
	}
	return u
}

// elements returns XML for pairs of names and contents, and leaves out those without content.
func elements(pairs ...string) string {
	var b strings.Builder
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			fmt.Fprintf(&b, "<%[1]s>%[2]s</%[1]s>", pairs[i], pairs[i+1])
		}
	}
	return b.String()
}

// address returns the host and port of a URI. It avoids names, whose lookups would take a tenth of the real time.
func address(w *world.World, host string, port int) string {
	switch host {
	case public:
		return fmt.Sprint("public.test:", port)
	case anyHost:
		return fmt.Sprint("0.0.0.0:", port)
	default:
		return fmt.Sprint(w.Host(host).Addr, ":", port)
	}
}
