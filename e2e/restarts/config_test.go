//go:build linux

package restarts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness"
)

// memberConfig returns the configuration file of a kzfast gateway. It selects the defaults in which the latest release
// equals this tree.
func (r *run) memberConfig(i int, clusterKey string) string {
	m, ports := r.rig.Members[i], r.suite.ports
	var parts []string
	if r.deployment.isCluster {
		parts = append(parts, r.clusterElement(i, clusterKey))
	}
	parts = append(parts, r.pagesService(m))
	if r.deployment.socketsVia != httpProxy {
		parts = append(parts, r.socketServices(m)...)
	}
	parts = append(parts, service{
		name: "tcp", kind: "proxy", accept: "tcp://" + hostPort(m.IP, ports.tcp), connects: r.connects("tcp", ports.tcp, ""),
		properties: append(r.deployment.upstream.balancing(), r.retries()...),
	}.String())
	if r.stream != noStream {
		parts = append(parts, service{
			name: "stream", kind: "proxy", accept: "tcp://" + hostPort(m.IP, ports.stream),
			connects: []string{"tcp://" + r.suite.brokers.addrOf(r.stream)},
		}.String())
	}
	if r.deployment.upstream.isTLS {
		parts = append(parts, harness.Elements("security", harness.Elements("truststore", harness.Elements("file", r.authority))))
	}
	settings := harness.Elements(
		"kz:loops", "2",
		"kz:probe.listen", hostPort(m.IP, ports.probe),
		"kz:drain.timeout", fmt.Sprintf("%d ms", drainTimeout.Milliseconds()),
	)
	parts = append(parts, harness.Elements("kz:gateway", settings+r.deployment.settings+r.contender.settings))
	return `<gateway-config xmlns:kz="urn:kzfast:config:1" kz:defaults="1.5">` + "\n" + strings.Join(parts, "\n") + "\n</gateway-config>\n"
}

func (r *run) clusterElement(i int, key string) string {
	m := r.rig.Members[i]
	children := harness.Elements("name", r.rig.Cluster, "accept", m.ID())
	for _, other := range r.rig.Connects(i) {
		children += harness.Elements("connect", other)
	}
	// With a faster profile, a member that waits for a CPU becomes suspect too.
	children += harness.Elements("kz:name", m.Name, "kz:key-file", key, "kz:profile", "wan")
	return harness.Elements("cluster", children)
}

func (r *run) pagesService(m *harness.Member) string {
	u := r.deployment.upstream
	s := service{
		name: "pages", kind: "http.proxy", accept: r.pagesURL(), connects: r.connects(u.scheme("http"), r.suite.ports.pages, "/"),
		properties:     r.applicationProperties(u.isSticky),
		acceptOptions:  []string{"http.bind", hostPort(m.IP, r.suite.ports.pages)},
		connectOptions: []string{"kz:connect.source", m.IP},
	}
	if r.deployment.socketsVia == httpProxy && u.hasHandover {
		s.properties = append(s.properties, "kz:handover", "restart")
	}
	return s.String()
}

// socketServices returns the proxy for WebSockets, and its balancer if it has one.
func (r *run) socketServices(m *harness.Member) []string {
	u, addr := r.deployment.upstream, hostPort(m.IP, r.socketPort())
	public := service{name: "sockets", accept: r.socketURL(), acceptOptions: []string{"ws.bind", addr}, allowsOrigins: true}
	proxy := public
	proxy.kind, proxy.connects = "proxy", r.connects(u.scheme("ws"), r.suite.ports.pages, socketPath)
	proxy.properties = r.applicationProperties(false)
	proxy.connectOptions = []string{"kz:connect.source", m.IP}
	if u.hasHandover {
		proxy.properties = append(proxy.properties, "kz:handover", "restart")
	}
	if !r.deployment.hasBalancer {
		return []string{proxy.String()}
	}
	public.name, public.kind = "balancer", "balancer"
	proxy.accept, proxy.balance, proxy.acceptOptions = "ws://"+addr+socketPath, public.accept, nil
	if u.isPerGateway {
		i := slices.Index(r.rig.Members, m)
		proxy.connects = proxy.connects[i : i+1]
	}
	if r.deployment.affinity != "" {
		public.properties = []string{"kz:balancer.affinity", r.deployment.affinity}
	}
	return []string{public.String(), proxy.String()}
}

// applicationProperties returns the properties of a service whose backends speak HTTP.
func (r *run) applicationProperties(isSticky bool) []string {
	u := r.deployment.upstream
	properties := u.balancing()
	if isSticky {
		properties = []string{"kz:connect.policy", "hash", "kz:connect.hash", "cookie:" + sessionCookie}
	}
	if u.policy != nil {
		properties = slices.Clone(u.policy)
	}
	if u.hasProbe {
		properties = append(properties, "kz:connect.probe", healthPath)
	}
	return slices.Concat(properties, u.options, r.retries())
}

func (r *run) retries() []string {
	if r.deployment.upstream.holdsClients {
		return []string{"kz:connect.retry.duration", "3 s"}
	}
	return nil
}

func (u upstream) balancing() []string {
	if u.hasStandby {
		return []string{"kz:connect.policy", "in-order"}
	}
	properties := []string{"kz:connect.policy", "least-connections"}
	if u.weights == nil {
		return properties
	}
	var weights []string
	for _, w := range u.weights {
		weights = append(weights, strconv.Itoa(w))
	}
	return append(properties, "kz:connect.weights", strings.Join(weights, ","))
}

func (u upstream) scheme(plain string) string {
	if u.isTLS {
		return plain + "s"
	}
	return plain
}

// connects returns the URIs of the backends.
func (r *run) connects(scheme string, port int, path string) (uris []string) {
	if r.deployment.upstream.isNamed {
		return []string{scheme + "://" + hostPort(backendHost, port) + path}
	}
	for _, b := range r.backends {
		uris = append(uris, scheme+"://"+hostPort(b.ip, port)+path)
	}
	return uris
}

// A service is a service element. Its lists of options alternate between names and values.
type service struct {
	name, kind, accept, balance               string
	connects                                  []string
	properties, acceptOptions, connectOptions []string
	allowsOrigins                             bool
}

func (s service) String() string {
	children := []string{"name", s.name, "accept", s.accept}
	for _, uri := range s.connects {
		children = append(children, "connect", uri)
	}
	add := func(name, content string) {
		if content != "" {
			children = append(children, name, content)
		}
	}
	add("balance", s.balance)
	add("type", s.kind)
	add("properties", harness.Elements(s.properties...))
	add("accept-options", harness.Elements(s.acceptOptions...))
	add("connect-options", harness.Elements(s.connectOptions...))
	if s.allowsOrigins {
		add("cross-site-constraint", harness.Elements("allow-origin", "*"))
	}
	return harness.Elements("service", harness.Elements(children...))
}
