//go:build linux

package soak

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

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
	chaosWorld
	outer  []*chaosGateway
	office *chaosGateway // the inner gateway

	securePort, secureRawPort, tunnelRawPort   int // beside the ports of the dmz
	queueRawPort, queueSecureRawPort, acmePort int

	guests     []chaosIdentity
	stores     string // keystore and truststore of all members
	key        string // file of the tunnels' key
	clusterKey string
	trust      *x509.CertPool
}

// A chaosGateway is a process that operations act on.
type chaosGateway struct {
	*harness.Member
	life, draining, withdrawing sync.Mutex  // held by the operation that restarts it, drains it, or withdraws access at it
	wasCutOff                   atomic.Bool // from the far backend

	file           sync.Mutex // guards the configuration on disk, what follows, and member.process against a restart
	loops          int
	noBalancer     bool
	noSpare        bool
	renamed        bool   // its proxies have other names
	clusterAddress string // "" for its usual one
	access         chaosAccess
}

// Names of targets other than gateways.
const (
	chaosWeb  = "web"
	chaosTCP  = "tcp"
	chaosLine = "line"
)

const (
	chaosLoops    = 2
	chaosFileSize = 600_000
)

func newChaosTopology(t *testing.T, run *chaosRun) *chaosTopology {
	t.Helper()
	p := &chaosTopology{DMZ: perimeter.DMZOf(harness.NewRig(t, 3), 1), securePort: harness.FreePort(), secureRawPort: harness.FreePort(), tunnelRawPort: harness.FreePort()}
	p.chaosBackends = newChaosBackends(t, p.DMZ, run)
	p.surround()
	p.queueRawPort, p.queueSecureRawPort, p.guests = harness.FreePort(), harness.FreePort(), newChaosGuests(p.Network)
	for _, m := range p.Members {
		p.outer = append(p.outer, &chaosGateway{Member: m, loops: chaosLoops, access: newChaosAccess(p.guests)})
	}
	p.office = &chaosGateway{Member: p.Inner[0], loops: chaosLoops}

	store, authority := harness.MakeCertificate(t, append(p.Hosts(), "balancer.example.com")...)
	p.trust = x509.NewCertPool()
	p.trust.AppendCertsFromPEM(harness.ReadFile(t, authority))
	p.key, p.clusterKey, p.acmePort = harness.ClusterKey(t), harness.ClusterKey(t), harness.FreePort()
	p.storeCertificate()
	if err := os.Mkdir(filepath.Join(p.Dir, "files"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.File(string(routeFile), string(chaosBytes()[:chaosFileSize]))
	p.File(string(routeLargeFile), string(chaosBytes()))
	p.stores = harness.Elements("keystore", harness.Elements("type", "PEM", "file", store), "truststore", harness.Elements("type", "PEM", "file", authority))

	for i, g := range p.all() { // every run has each way of sending
		g.Env = []string{"KZFAST_SENDS=" + []string{"forced-ring", "forced-batch", "auto"}[i%3]}
		p.configure(g)
		p.UpAgain(g.Member)
	}
	return p
}

func (p *chaosTopology) all() []*chaosGateway { return append(slices.Clone(p.outer), p.office) }

// configure writes the present configuration of g, and its users.
func (p *chaosTopology) configure(g *chaosGateway) {
	p.File(g.Name+"-users.xml", g.access.usersFile())
	p.Configure(g.Member, p.configOf(g))
}

// configOf renders the present configuration of g.
func (p *chaosTopology) configOf(g *chaosGateway) string {
	// On a busy machine a handshake, or the return of a tunnel, takes longer than the defaults allow.
	xml := harness.Elements("kz:gateway", harness.Elements("kz:loops", harness.Itoa(g.loops), "kz:drain.timeout", chaosDeadline.String(), "kz:drain.linger", "200ms",
		"kz:handshake.timeout", "30", "kz:admin.pprof", "enabled", "kz:drain.mode", map[bool]string{true: "finish", false: "gradual"}[g.noBalancer])) +
		harness.Elements("service-defaults", g.access.acceptOptions()+harness.Elements("connect-options", harness.Elements("http.keepalive.timeout", "1")))
	if g == p.office {
		return xml + g.rename(p.innerServices())
	}
	cluster := harness.Elements("name", p.Cluster, "accept", cmp.Or(g.clusterAddress, g.ID()))
	for _, other := range p.Connects(slices.Index(p.outer, g)) {
		cluster += harness.Elements("connect", other)
	}
	users := harness.Elements("type", "file", "success", "required", "options", harness.Elements("file", filepath.Join(p.Dir, g.Name+"-users.xml")))
	realm := harness.Elements("realm", harness.Elements("name", "staff", "authentication",
		harness.Elements("http-challenge-scheme", "Basic", "login-modules", harness.Elements("login-module", users))))
	// The profile keeps members from declaring each other dead on a busy machine.
	return xml + harness.Elements("cluster", cluster+harness.Elements("kz:name", g.Name, "kz:profile", "wan", "kz:key-file", p.clusterKey), "security", p.stores+realm+p.acmeElement(g)) +
		g.rename(p.outerServices(g)+p.waitingServices(g)+p.peerServices(g))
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

var chaosLoginRequired = harness.Elements("realm-name", "staff", "authorization-constraint", harness.Elements("require-role", "USER"))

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
	tunnel := harness.Elements("connect-options", p.tunnelOptions(g)+harness.Elements("socks.timeout", "30"))
	// The oracle must know which members carry a flow, so only "far web" may connect through a peer.
	direct := harness.Props("kz:connect.relay", "off")
	var relays string
	for _, other := range p.outer {
		relays += p.both("accept", "ws", balancer, "/"+other.Name)
	}
	services := []string{
		chaosService("echo", "echo", accepts("ws", "/echo"), chaosLoginRequired),
		chaosService("chat", "proxy", accepts("ws", "/chat")+connect("ws://"+p.chats[0].authority+"/")+connect("ws://"+p.chats[1].authority+"/"),
			harness.Props("kz:handover", "resume", "kz:handover.memory", "8M", "kz:connect.policy", "round-robin", "kz:connect.relay", "off"), chaosLoginRequired),
		chaosService("socket", "proxy", accepts("ws", "/socket")+connect("ws://"+p.web.authority+"/"), direct),
		chaosService("web", "http.proxy", accepts("http", "/web/")+connect("http://"+p.web.authority+"/"), harness.Props("kz:connect.probe", "/health", "kz:connect.relay", "off"), chaosLoginRequired),
		chaosService("files", "directory", accepts("http", "/files/"), harness.Props("directory", "file://"+filepath.Join(p.Dir, "files"))),
		chaosService("tcp", "proxy", harness.Elements("accept", "tcp://{ip}:{raw}", "accept", "ssl://{ip}:"+harness.Itoa(p.secureRawPort))+connect("tcp://"+p.tcp.authority), direct),
		chaosService("feed", "broadcast", harness.Elements("accept", "ws://{ip}:{port}/feed", "accept", "sse://{ip}:{port}/news")+connect("tcp://"+p.feedAddr),
			harness.Props("reconnect.delay", "200", "kz:message.end", `\n`, "kz:resume", "1M")),
		chaosService("tunnel socket", "proxy", accepts("ws", "/tunnel-socket")+connect("ws://socket.invalid/"), tunnel),
		chaosService("tunnel web", "http.proxy", accepts("http", "/tunnel-web/")+connect("http://web.invalid/"), tunnel),
		chaosService("tunnel tcp", "proxy", harness.Elements("accept", "tcp://{ip}:"+harness.Itoa(p.tunnelRawPort))+connect("tcp://tcp.invalid:7"), tunnel),
	}
	if !g.noBalancer {
		services = append(services,
			chaosService("balancer", "balancer", relays, harness.Props("kz:balancer.mode", "relay"), harness.Options("ws.bind", "{ip}:{port}", "wss.bind", "{ip}:"+harness.Itoa(p.securePort))),
			chaosService("relayed", "proxy", accepts("ws", "/"+g.Name)+connect("ws://"+p.web.authority+"/")+p.both("balance", "ws", balancer, "/"+g.Name), direct),
		)
	}
	if !g.noSpare {
		services = append(services, chaosService("spare", "echo", accepts("ws", "/spare")))
	}
	return strings.Join(services, "")
}

// innerServices name the first member's meeting place, where the inner gateway learns of the others.
func (p *chaosTopology) innerServices() string {
	tunnel := harness.Elements("accept-options", p.tunnelOptions(p.outer[0])+harness.Elements("kz:reverse.proxy", "http://"+p.line.Addr))
	return chaosService("socket", "proxy", harness.Elements("accept", "ws://socket.invalid/", "connect", "ws://"+p.web.authority+"/"), tunnel) +
		chaosService("web", "http.proxy", harness.Elements("accept", "http://web.invalid/", "connect", "http://"+p.web.authority+"/"), tunnel) +
		chaosService("tcp", "proxy", harness.Elements("accept", "tcp://tcp.invalid:7", "connect", "tcp://"+p.tcp.authority), tunnel)
}
