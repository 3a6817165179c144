//go:build linux

package soak

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// A chaosTopology is a cluster of three members, an inner gateway with a tunnel to each, and their backends.
//
//	client ──▶ member ──▶ web, tcp, chat-1, chat-2, feed
//	           │  └─ relay ──▶ next member ──▶ web
//	           └◀── line ── inner ──▶ web, tcp
type chaosTopology struct {
	*perimeter.DMZ
	*chaosBackends
	outer  []*chaosGateway
	office *chaosGateway // the inner gateway

	securePort, secureRawPort, tunnelRawPort int // beside the ports of the dmz

	shared string // configuration that all members have
	key    string // file of the tunnels' key
	trust  *x509.CertPool
}

// A chaosGateway is a process that operations act on.
type chaosGateway struct {
	*harness.Member
	life, draining sync.Mutex // held by the operation that restarts it, and by the one that drains it

	file    sync.Mutex // guards the configuration on disk, what follows, and member.process against a restart
	loops   int
	noSpare bool
	renamed bool // its proxies have other names
}

// Names of targets other than gateways.
const (
	chaosWeb  = "web"
	chaosTCP  = "tcp"
	chaosLine = "line"
)

const (
	chaosLoops    = 2
	chaosLogin    = "Basic am9lOndlbGNvbWU=" // joe:welcome
	chaosFileSize = 600_000
)

func newChaosTopology(t *testing.T, run *chaosRun) *chaosTopology {
	t.Helper()
	p := &chaosTopology{DMZ: perimeter.DMZOf(harness.NewRig(t, 3), 1), securePort: harness.FreePort(), secureRawPort: harness.FreePort(), tunnelRawPort: harness.FreePort()}
	p.chaosBackends = newChaosBackends(t, p.DMZ, run)
	for _, m := range p.Members {
		p.outer = append(p.outer, &chaosGateway{Member: m, loops: chaosLoops})
	}
	p.office = &chaosGateway{Member: p.Inner[0], loops: chaosLoops}

	store, authority := harness.MakeCertificate(t, append(p.Hosts(), "balancer.example.com")...)
	p.trust = x509.NewCertPool()
	p.trust.AppendCertsFromPEM(harness.ReadFile(t, authority))
	p.key = harness.ClusterKey(t)
	users := p.File("users.xml", `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">`+
		harness.Elements("user", harness.Elements("name", "joe", "password", "welcome", "role-name", "USER"), "role", harness.Elements("name", "USER"))+"</jaas-config>")
	if err := os.Mkdir(filepath.Join(p.Dir, "files"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.File(string(routeFile), string(chaosBytes()[:chaosFileSize]))
	p.File(string(routeLargeFile), string(chaosBytes()))
	p.shared = harness.Elements("security", harness.Elements(
		"keystore", harness.Elements("type", "PEM", "file", store),
		"truststore", harness.Elements("type", "PEM", "file", authority),
		"realm", harness.Elements("name", "staff", "authentication", harness.Elements("http-challenge-scheme", "Basic", "login-modules",
			harness.Elements("login-module", harness.Elements("type", "file", "success", "required", "options", harness.Elements("file", users)))))))

	for i, g := range p.all() { // every run has each way of sending
		g.Env = []string{"KZFAST_SENDS=" + []string{"forced-ring", "forced-batch", "auto"}[i%3]}
		p.Up(g.Member, p.configOf(g))
	}
	return p
}

func (p *chaosTopology) all() []*chaosGateway { return append(slices.Clone(p.outer), p.office) }

// configOf renders the present configuration of g.
func (p *chaosTopology) configOf(g *chaosGateway) string {
	// On a busy machine a handshake, or the return of a tunnel, takes longer than the defaults allow.
	xml := harness.Elements("kz:gateway", harness.Elements("kz:loops", harness.Itoa(g.loops), "kz:drain.timeout", chaosDeadline.String(), "kz:drain.linger", "200ms",
		"kz:handshake.timeout", "30", "kz:admin.pprof", "enabled")) +
		harness.Elements("service-defaults", harness.Elements("connect-options", harness.Elements("http.keepalive.timeout", "1")))
	if g == p.office {
		return xml + g.rename(p.innerServices())
	}
	cluster := harness.Elements("name", p.Cluster, "accept", g.ID())
	for _, other := range p.Connects(slices.Index(p.outer, g)) {
		cluster += harness.Elements("connect", other)
	}
	// The profile keeps members from declaring each other dead on a busy machine.
	return xml + harness.Elements("cluster", cluster+harness.Elements("kz:name", g.Name, "kz:profile", "wan")) + p.shared + g.rename(p.outerServices(g))
}

var chaosRenamer = strings.NewReplacer("chat</name>", "chat 2</name>", "socket</name>", "socket 2</name>", "web</name>", "web 2</name>", "tcp</name>", "tcp 2</name>")

func (g *chaosGateway) rename(services string) string {
	if g.renamed {
		return chaosRenamer.Replace(services)
	}
	return services
}

// chaosService renders a service: its URIs stand before the type, its settings after it.
func chaosService(name, kind, uris string, settings ...string) string {
	return harness.Elements("service", harness.Elements("name", name)+uris+harness.Elements("type", kind)+strings.Join(settings, "")) + "\n"
}

// both renders an element twice, with the plain and the secure form of a ws or http URI.
func (p *chaosTopology) both(element, scheme, host, path string) string {
	return harness.Elements(element, fmt.Sprintf("%s://%s:%d%s", scheme, host, p.Port, path), element, fmt.Sprintf("%ss://%s:%d%s", scheme, host, p.securePort, path))
}

// tunnelOptions are those of both ends of the tunnel to g.
func (p *chaosTopology) tunnelOptions(g *chaosGateway) string {
	return harness.Elements("kz:reverse", "ws://"+p.MeetAddr(g.Member)+"/tunnel", "kz:reverse.key", p.key)
}

func (p *chaosTopology) outerServices(g *chaosGateway) string {
	const balancer = "balancer.example.com"
	accepts := func(scheme, path string) string { return p.both("accept", scheme, g.IP, path) }
	connect := func(uri string) string { return harness.Elements("connect", uri) }
	login := harness.Elements("realm-name", "staff", "authorization-constraint", harness.Elements("require-role", "USER"))
	tunnel := harness.Elements("connect-options", p.tunnelOptions(g)+harness.Elements("socks.timeout", "30"))
	var relays string
	for _, other := range p.outer {
		relays += p.both("accept", "ws", balancer, "/"+other.Name)
	}
	services := []string{
		chaosService("echo", "echo", accepts("ws", "/echo"), login),
		chaosService("chat", "proxy", accepts("ws", "/chat")+connect("ws://"+p.chats[0].Addr+"/")+connect("ws://"+p.chats[1].Addr+"/"),
			harness.Props("kz:handover", "resume", "kz:handover.memory", "8M", "kz:connect.policy", "round-robin"), login),
		chaosService("socket", "proxy", accepts("ws", "/socket")+connect("ws://"+p.web.Addr+"/")),
		chaosService("web", "http.proxy", accepts("http", "/web/")+connect("http://"+p.web.Addr+"/"), login),
		chaosService("files", "directory", accepts("http", "/files/"), harness.Props("directory", "file://"+filepath.Join(p.Dir, "files"))),
		chaosService("tcp", "proxy", harness.Elements("accept", "tcp://{ip}:{raw}", "accept", "ssl://{ip}:"+harness.Itoa(p.secureRawPort))+connect("tcp://"+p.tcp.Addr)),
		chaosService("feed", "broadcast", harness.Elements("accept", "ws://{ip}:{port}/feed", "accept", "sse://{ip}:{port}/news")+connect("tcp://"+p.feedAddr),
			harness.Props("reconnect.delay", "200", "kz:message.end", `\n`, "kz:resume", "1M")),
		chaosService("balancer", "balancer", relays, harness.Props("kz:balancer.mode", "relay"), harness.Options("ws.bind", "{ip}:{port}", "wss.bind", "{ip}:"+harness.Itoa(p.securePort))),
		chaosService("relayed", "proxy", accepts("ws", "/"+g.Name)+connect("ws://"+p.web.Addr+"/")+p.both("balance", "ws", balancer, "/"+g.Name)),
		chaosService("tunnel socket", "proxy", accepts("ws", "/tunnel-socket")+connect("ws://socket.invalid/"), tunnel),
		chaosService("tunnel web", "http.proxy", accepts("http", "/tunnel-web/")+connect("http://web.invalid/"), tunnel),
		chaosService("tunnel tcp", "proxy", harness.Elements("accept", "tcp://{ip}:"+harness.Itoa(p.tunnelRawPort))+connect("tcp://tcp.invalid:7"), tunnel),
	}
	if !g.noSpare {
		services = append(services, chaosService("spare", "echo", accepts("ws", "/spare")))
	}
	return strings.Join(services, "")
}

// innerServices name the first member's meeting place, where the inner gateway learns of the others.
func (p *chaosTopology) innerServices() string {
	tunnel := harness.Elements("accept-options", p.tunnelOptions(p.outer[0])+harness.Elements("kz:reverse.proxy", "http://"+p.line.Addr))
	return chaosService("socket", "proxy", harness.Elements("accept", "ws://socket.invalid/", "connect", "ws://"+p.web.Addr+"/"), tunnel) +
		chaosService("web", "http.proxy", harness.Elements("accept", "http://web.invalid/", "connect", "http://"+p.web.Addr+"/"), tunnel) +
		chaosService("tcp", "proxy", harness.Elements("accept", "tcp://tcp.invalid:7", "connect", "tcp://"+p.tcp.Addr), tunnel)
}

// A chaosRoute is a way through the gateways: the path of a service, or a name for one without a path.
type chaosRoute string

const (
	routeEcho         chaosRoute = "/echo"
	routeSpare        chaosRoute = "/spare"
	routeChat         chaosRoute = "/chat"
	routeSocket       chaosRoute = "/socket"
	routeWeb          chaosRoute = "/web/"
	routeFile         chaosRoute = "/files/data"
	routeLargeFile    chaosRoute = "/files/large"
	routeTunnelSocket chaosRoute = "/tunnel-socket"
	routeTunnelWeb    chaosRoute = "/tunnel-web/"
	routeFeed         chaosRoute = "feed"
	routeRelay        chaosRoute = "relay"
	routeTCP          chaosRoute = "tcp"
	routeTunnelTCP    chaosRoute = "tunnel tcp"
)

// route tells f what lies on its path.
func (p *chaosTopology) route(f *chaosFlow) {
	switch f.via {
	case routeChat:
		f.behind = []string{p.chats[0].name, p.chats[1].name}
	case routeSocket, routeWeb:
		f.behind = []string{chaosWeb}
	case routeTCP:
		f.behind = []string{chaosTCP}
	case routeTunnelSocket, routeTunnelWeb:
		f.behind = []string{chaosLine, p.office.Name, chaosWeb}
	case routeTunnelTCP:
		f.behind = []string{chaosLine, p.office.Name, chaosTCP}
	case routeRelay:
		f.relay = p.outer[(slices.Index(p.outer, f.entry)+1)%len(p.outer)]
		f.behind = []string{f.relay.Name, chaosWeb}
	case routeFile:
		f.data = chaosBytes()[:chaosFileSize]
	case routeLargeFile:
		f.data = chaosBytes()
	}
}

// A chaosSecurity is what a client speaks on top of TCP.
type chaosSecurity string

const (
	overPlain chaosSecurity = "plain"
	overTLS12 chaosSecurity = "TLS 1.2"
	overTLS13 chaosSecurity = "TLS 1.3"
)

// endpoint returns the address that f connects to, and the host and path that it asks for.
func (p *chaosTopology) endpoint(f *chaosFlow) (addr, host, path string) {
	port, secure := p.Port, p.securePort
	switch f.via {
	case routeTCP:
		port, secure = p.Raw, p.secureRawPort
	case routeTunnelTCP:
		port = p.tunnelRawPort
	}
	if f.security != overPlain {
		port = secure
	}
	if f.via == routeRelay {
		host, path = fmt.Sprintf("balancer.example.com:%d", port), "/"+f.relay.Name
	}
	addr = fmt.Sprintf("%s:%d", f.entry.IP, port)
	return addr, cmp.Or(host, addr), cmp.Or(path, string(f.via))
}

// tlsConfig is that of f's client.
func (p *chaosTopology) tlsConfig(f *chaosFlow) *tls.Config {
	config := &tls.Config{RootCAs: p.trust, ServerName: f.entry.IP}
	if f.security == overTLS12 {
		config.MaxVersion = tls.VersionTLS12
	}
	if f.traits&isHTTP2 != 0 {
		config.NextProtos = []string{"h2"} // and nothing else: a gateway that offers none during a reload refuses it
	}
	return config
}

// awaitRoutes waits until every kind of client is served at every member.
func (c *chaosRun) awaitRoutes() {
	var members sync.WaitGroup
	end := harness.Deadline()
	for i, g := range c.outer {
		members.Go(func() {
			random := chaosRandom(c.seed, -1-i)
			for _, kind := range chaosKinds {
				for {
					f := c.newFlow(kind, chaosBrief, g, random)
					f.probe = true
					if kind.run(c, f); f.end == endCompleted {
						break
					}
					if time.Now().After(end) || f.end&(endRefused|endUpstreamError|endNotFound) == 0 {
						c.failf("%v is not served: %v: %v", f, f.end, f.err)
						break
					}
					time.Sleep(100 * time.Millisecond)
				}
			}
		})
	}
	members.Wait()
}
