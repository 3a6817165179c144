//go:build linux

package fleets

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	publicName  = "www.gw.test"
	wildcard    = "*.gw.test"
	clusterPort = 5942
	backendPort = 9000
	maxSeeds    = 3

	aliasPrefix  = "alias-" // makes the domain of a member's second target
	heavyService = "heavy"
	heavyWeight  = 3
)

// config returns the configuration of m in its present state of health.
func (f *fleet) config(m *member) string {
	var namespace, security string
	if f.Is("file", "kaazing") {
		namespace = ` xmlns="http://xmlns.kaazing.org/2016/06/gateway"`
	}
	if f.hasTLS() {
		security = f.security(m)
	}
	services := f.cluster(m) + f.balancedProxy(m)
	text := fmt.Sprintf(`<gateway-config xmlns:kz="urn:kzfast:config:1"%s>
  <service-defaults><accept-options><%[2]s.bind>%s:%d</%[2]s.bind></accept-options></service-defaults>
  %[5]s
  %s
  <kz:gateway><kz:loops>1</kz:loops>%s</kz:gateway>
</gateway-config>`, namespace, f.scheme(), m.host.Addr, f.port(), services, security, f.rebalancing()+f.illMembers())
	if f.Is("service", "http.proxy") {
		return toHTTPProxy.Replace(text)
	}
	return text
}

// toHTTPProxy turns the proxy of a configuration into an http.proxy, with the schemes and binds that belong to it.
var toHTTPProxy = strings.NewReplacer(">proxy<", ">http.proxy<", ">ws", ">http", "<ws", "<http", "</ws", "</http")

func (f *fleet) cluster(m *member) string {
	var seeds []*world.Host
	for _, seed := range f.members[:min(maxSeeds, f.size-1)] {
		seeds = append(seeds, seed.host)
	}
	return clusterConfig(f.w, m.name, seeds, "fast")
}

// balancedProxy returns the balancer, and the service of m that is its target.
func (f *fleet) balancedProxy(m *member) string {
	public, own := f.url(publicName), m.domain()
	if f.Is("accept", "wildcard") {
		public = f.url(wildcard)
	}
	if m.isIll && f.Is("illness", "clone") {
		own = f.members[0].domain()
	}
	return fmt.Sprintf(`<service>
    <name>public</name><accept>%s</accept><type>balancer</type>
    <properties>
      <kz:balancer.policy>%s</kz:balancer.policy>
      <kz:balancer.mode>%s</kz:balancer.mode>
      <kz:balancer.affinity>%s</kz:balancer.affinity>
    </properties>
  </service>`, public, f.Get("policy"), f.Get("mode"), strings.ReplaceAll(f.Get("affinity"), "-", "+")) +
		f.targets(own, public)
}

// targets returns the services of the member with the given domain.
func (f *fleet) targets(domain, balancerURI string) string {
	first, second := "<accept>"+f.url(domain)+"</accept>", "<accept>"+f.url(aliasPrefix+domain)+"</accept>"
	switch f.Get("targets") {
	case "two-accepts":
		return f.proxy("chat", first+second, balancerURI, 1)
	case "two-services":
		return f.proxy("chat", first, balancerURI, 1) + f.proxy(heavyService, second, balancerURI, heavyWeight)
	}
	return f.proxy("chat", first, balancerURI, 1)
}

// proxy returns a service whose name is also its path at the backend.
func (f *fleet) proxy(name, accepts, balancerURI string, weight int) string {
	backend := "app.test"
	if f.Is("backend", "sidecar") {
		backend = "127.0.0.1"
	}
	return fmt.Sprintf(`<service>
    <name>%s</name>%s<connect>ws://%s:%d/%[1]s</connect><balance>%[5]s</balance><type>proxy</type>
    <kz:weight>%d</kz:weight>
  </service>`, name, accepts, backend, backendPort, balancerURI, weight)
}

func (f *fleet) security(m *member) string {
	var notAfter time.Time
	if f.isIll(m.index) {
		notAfter = time.Now().Add(onset - f.w.Elapsed()) // the members start within a moment
	}
	cert, key := f.w.Certificate(notAfter, wildcard)
	return fmt.Sprintf(`<security>
    <kz:certificate><kz:file>%s</kz:file><kz:key-file>%s</kz:key-file></kz:certificate>
    <truststore><file>%s</file></truststore>
  </security>`, cert, key, f.w.CAFile())
}

func (f *fleet) rebalancing() string {
	if f.Is("rebalance", "off") {
		return ""
	}
	return "<kz:rebalance.rate>50</kz:rebalance.rate><kz:rebalance.clients>" + f.Get("rebalance") + "</kz:rebalance.clients>"
}

func (f *fleet) illMembers() string {
	if f.isControl {
		return "<kz:ill.members>observe</kz:ill.members>"
	}
	return ""
}

func (p *plan) url(domain string) string { return p.scheme() + "://" + domain + "/chat" }

func (p *plan) hasTLS() bool { return p.Is("illness", "expired") }

func (p *plan) scheme() string {
	if p.hasTLS() {
		return "wss"
	}
	return "ws"
}

// port returns the port at which all members accept clients.
func (p *plan) port() uint16 {
	if p.hasTLS() {
		return 443
	}
	return 80
}

// clusterConfig returns the element <cluster> for the member on the host with the given name.
func clusterConfig(w *world.World, name string, seeds []*world.Host, profile string) string {
	var connects strings.Builder
	for _, seed := range seeds {
		fmt.Fprintf(&connects, "<connect>tcp://%s:%d</connect>", seed.Addr, clusterPort)
	}
	return fmt.Sprintf(`<cluster>
    <name>fleet</name><accept>tcp://%s:%d</accept>%s
    <kz:name>%s</kz:name><kz:key-file>%s</kz:key-file><kz:profile>%s</kz:profile>
  </cluster>`, w.Host(name).Addr, clusterPort, &connects, name, clusterKeyFile(w), profile)
}

// clusterKeyFile returns the name of a file with a cluster key, which it keeps beside the world's certificates.
func clusterKeyFile(w *world.World) string {
	name := filepath.Join(filepath.Dir(w.CAFile()), "cluster.key")
	if _, err := os.Stat(name); err == nil {
		return name
	}
	if err := os.WriteFile(name, []byte("YSBrZXkgZm9yIHNpbXVsYXRlZCBjbHVzdGVycyAgICA=\n"), 0o600); err != nil {
		panic(err)
	}
	return name
}
