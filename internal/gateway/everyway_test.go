package gateway

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A backendWay is how a service reaches its backends.
type backendWay struct {
	name   string
	tls    bool
	header bool   // kz:proxy.protocol
	source string // kz:connect.source
	socket bool   // the backend listens on a Unix socket
	// start runs the gateways of a cell.
	start func(c *wayCell)
}

var backendWays = []backendWay{
	{name: "direct", start: (*wayCell).startDirect},
	{name: "TLS", tls: true, start: (*wayCell).startDirect},
	{name: "PROXY header", header: true, start: (*wayCell).startDirect},
	{name: "source address", source: "127.0.9.9", start: (*wayCell).startDirect},
	{name: "source address, PROXY header and TLS", source: "127.0.9.9", header: true, tls: true, start: (*wayCell).startDirect},
	{name: "tunnel", start: (*wayCell).startTunnel},
	{name: "relay", start: (*wayCell).startRelay},
	{name: "relay, source address, PROXY header and TLS", source: "127.0.9.9", header: true, tls: true, start: (*wayCell).startRelay},
	{name: "pipe", start: (*wayCell).startPipe},
	{name: "pipe, PROXY header and TLS", header: true, tls: true, start: (*wayCell).startPipe},
	{name: "Unix socket", socket: true, start: (*wayCell).startDirect},
	{name: "Unix socket, source address, PROXY header and TLS", socket: true, source: "127.0.0.1", header: true, tls: true, start: (*wayCell).startDirect},
	{name: "Unix socket as a transport, with TLS", socket: true, tls: true, start: (*wayCell).startTransport},
	{name: "Unix socket behind a tunnel", socket: true, start: (*wayCell).startTunnel},
}

// A backendUse is what a service connects to a backend for.
type backendUse struct {
	name            string
	service         string
	accept, connect string // schemes
	options         string // connect options
	// observe is the client. It is nil for a health check.
	observe func(t *testing.T, at string) observation
}

var backendUses = []backendUse{
	{"request", "http.proxy", "http", "http", "", observeRequest},
	{"request to a proxy", "proxy", "http", "http", "", observeRequest},
	{"request to a TCP backend", "proxy", "http", "tcp", "", observeRequest},
	{"WebSocket", "proxy", "ws", "ws", "", observeWebSocket},
	{"WebSocket with the client's request", "proxy", "ws", "ws", "<kz:connect.request>client</kz:connect.request>", observeWebSocket},
	{"WebSocket through http.proxy", "http.proxy", "http", "http", "", observeWebSocket},
	{"TCP", "proxy", "tcp", "tcp", "", observeStream},
	{"broadcast from TCP", "broadcast", "ws", "tcp", "", observeFeed},
	{"broadcast from a WebSocket", "broadcast", "ws", "ws", "", observeFeed},
	{"health check of http.proxy", "http.proxy", "http", "http", "", nil},
	{"health check of a proxy", "proxy", "ws", "ws", "", nil},
}

// TestEveryWayToABackend checks what a backend sees for each way and each use. Every service lists a backend that
// refuses connections first, and the client must not notice.
func TestEveryWayToABackend(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	identity := testkit.NewIdentity("localhost")
	for _, way := range backendWays {
		for _, use := range backendUses {
			t.Run(way.name+"/"+use.name, func(t *testing.T) {
				t.Parallel()
				c := newWayCell(t, way, use, identity)
				if way.start(c); c.refused {
					return
				}
				if got := c.observe(); got != c.want {
					t.Errorf("the backend saw %+v, want %+v", got, c.want)
				}
			})
		}
	}
}

// A wayCell is one use of one way.
type wayCell struct {
	t        *testing.T
	way      backendWay
	use      backendUse
	at       string // where the client connects
	security string
	backend  *observer
	want     observation
	refused  bool // the configuration is invalid, as it should be
}

func newWayCell(t *testing.T, way backendWay, use backendUse, identity *testkit.Identity) *wayCell {
	c := &wayCell{t: t, way: way, use: use, at: localAddr(t), want: observation{Data: wayData, Source: "127.0.0.1"}}
	c.backend = &observer{raw: use.connect == "tcp", feed: use.service == "broadcast", checks: make(chan observation, 1)}
	switch {
	case c.backend.feed:
		c.want.Data = ""
	case use.observe == nil:
		c.want.Data = "/health"
	}
	if way.tls {
		c.security = "<security>" + store(t, "truststore", identity) + "</security>"
		c.backend.tls, c.want.ServerName = &tls.Config{Certificates: []tls.Certificate{identity.Cert}}, "localhost"
	}
	if way.header && use.service == "proxy" { // the other types share a connection among clients
		c.expectHeader()
	}
	if strings.Contains(use.options, "kz:connect.request") {
		c.want.RealIP = wayClient
	}
	if way.source != "" {
		freeport.NeedLoopback(t, way.source)
		c.want.Source = way.source
	}
	if way.socket {
		c.want.Source = ""
	}
	return c
}

// hasClient reports whether the backend connection is made for one client.
func (c *wayCell) hasClient() bool { return c.use.observe != nil && !c.backend.feed }

func (c *wayCell) expectHeader() {
	if c.backend.header, c.want.Header = true, "local"; c.hasClient() {
		c.want.Header = wayClient
	}
}

func (c *wayCell) observe() observation {
	if c.use.observe != nil {
		return c.use.observe(c.t, c.at)
	}
	select {
	case o := <-c.backend.checks:
		return o
	case <-time.After(patience):
		c.t.Fatal("the backend got no health check")
		return observation{}
	}
}

// listen starts the backend, and returns an address at which nothing listens, and the backend's.
func (c *wayCell) listen() (refusing, working string) {
	if c.way.socket {
		path := testkit.SocketPath(c.t)
		handle(c.t, testkit.Must(net.Listen("unix", path)), c.backend.serve)
		return "unix:" + path + ".missing:", "unix:" + path + ":"
	}
	refusing, working = localAddr(c.t), localAddr(c.t)
	handle(c.t, testkit.Must(net.Listen("tcp", working)), c.backend.serve)
	return refusing, working
}

// connects returns the elements for backends at these addresses.
func (c *wayCell) connects(authorities ...string) (elements string) {
	for _, at := range authorities {
		scheme := c.use.connect
		if c.way.tls {
			scheme, at = map[string]string{"http": "https", "ws": "wss", "tcp": "ssl"}[scheme], strings.Replace(at, "127.0.0.1", "localhost", 1)
		}
		elements += "<connect>" + scheme + "://" + at + "/</connect>"
	}
	return elements
}

// service returns the service under test.
func (c *wayCell) service(at, connects, properties, options string) string {
	if c.use.observe == nil {
		properties += "<kz:connect.probe>/health</kz:connect.probe>"
	}
	if c.way.header {
		options += "<kz:proxy.protocol>enabled</kz:proxy.protocol>"
	}
	if c.way.source != "" {
		options += "<kz:connect.source>" + c.way.source + "</kz:connect.source>"
	}
	return c.security + fmt.Sprintf("<service><name>app</name><accept>%s://%s/</accept>%s<type>%s</type><properties>%s</properties>"+
		"<accept-options><kz:trusted.proxies>127.0.0.1</kz:trusted.proxies><kz:proxy.protocol>enabled</kz:proxy.protocol></accept-options>"+
		"<connect-options>%s</connect-options></service>", c.use.accept, at, connects, c.use.service, properties, options+c.use.options)
}

// run starts a gateway. A PROXY header that the service cannot send must have been reported.
func (c *wayCell) run(body string) *Gateway {
	if c.way.header && !c.backend.header {
		c.wantFinding(body, "<kz:proxy.protocol> has no effect")
	}
	return startWith(c.t, new(testkit.Log), body)
}

// wantFinding expects an error or a warning about a configuration, and reports whether that is invalid.
func (c *wayCell) wantFinding(body, text string) (invalid bool) {
	c.t.Helper()
	cfg, findings := check.Load(writeConfig(c.t, body), conf.Options{})
	if !strings.Contains(fmt.Sprint(findings), text) {
		c.t.Errorf("findings %v, want one with %q", findings, text)
	}
	return cfg == nil
}

func (c *wayCell) startDirect() { c.run(c.service(c.at, c.connects(c.listen()), "", "")) }

// startTransport names the backend by a host, and its socket by an option, which leaves no room for a second backend.
func (c *wayCell) startTransport() {
	_, working := c.listen()
	c.run(c.service(c.at, c.connects("localhost:1"), "", "<tcp.transport>"+working+"</tcp.transport>"))
}

// startPipe puts a TCP proxy behind the pipe. A transport applies to all connects, so only a connect that names the
// pipe itself can follow one that refuses.
func (c *wayCell) startPipe() {
	refusing, working := c.listen()
	connects, options := c.connects("localhost:1"), "<tcp.transport>pipe://inside</tcp.transport>"
	if c.use.connect == "tcp" && !c.way.tls {
		connects, options = "<connect>pipe://nobody</connect><connect>pipe://inside</connect>", ""
	}
	c.run(c.service(c.at, connects, "", options) +
		serviceXML("inside", "proxy", "pipe://inside", "<connect>tcp://"+refusing+"</connect><connect>tcp://"+working+"</connect>"))
}

// startTunnel starts an outer gateway, and an inner one that tells the backend which client the tunnel has named.
// The refusing backend is the inner gateway's, since clients wait for a name without a tunnel.
func (c *wayCell) startTunnel() {
	reverse := "<kz:reverse>ws://" + localAddr(c.t) + "/tunnel</kz:reverse>"
	outerLog := new(testkit.Log)
	startWith(c.t, outerLog, c.service(c.at, c.connects("office.invalid:8000"), "", reverse+anyInnerGateway))
	kind, properties, options := "proxy", "", ""
	if c.use.connect == "http" || c.use.observe == nil {
		kind, c.use.connect = "http.proxy", "http"
	}
	switch {
	case !c.hasClient():
	case kind == "proxy":
		options, c.want.RealIP = "<kz:proxy.protocol>enabled</kz:proxy.protocol>", "" // the inner proxy sends a handshake of its own
		c.expectHeader()
	default:
		properties, c.want.RealIP = "<kz:client.ip.header>X-Real-IP</kz:client.ip.header>", wayClient
	}
	c.run(fmt.Sprintf("<service><name>inner</name><accept>%s://office.invalid:8000/</accept>%s<type>%s</type><properties>%s</properties>"+
		"<accept-options>%s</accept-options><connect-options>%s</connect-options></service>", c.use.connect, c.connects(c.listen()), kind, properties, reverse, options))
	eventually(c.t, "the tunnel is up", func() bool { return strings.Contains(outerLog.String(), "name bound") })
}

// startRelay starts a member whose own connections all lead to a closed port, and its peer.
// Health checks are not relayed, so the one that the backend sees is the peer's.
func (c *wayCell) startRelay() {
	const relay = "<kz:connect.relay>on</kz:connect.relay>"
	key, own, other := filepath.Join(c.t.TempDir(), "key"), localAddr(c.t), localAddr(c.t)
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		c.t.Fatal(err)
	}
	cluster := func(own, other string) string {
		return fmt.Sprintf("<cluster><name>c</name><accept>tcp://%s</accept><connect>tcp://%s</connect><kz:key-file>%s</kz:key-file><kz:profile>wan</kz:profile></cluster>", own, other, key)
	}
	connects := c.connects(c.listen())
	peer := cluster(other, own) + c.service(localAddr(c.t), connects, relay, "")
	if c.backend.feed {
		if c.refused = true; !c.wantFinding(peer, "kz:connect.relay") {
			c.t.Error("a broadcast with kz:connect.relay is valid")
		}
		return
	}
	c.run(peer)
	member := c.run(cluster(own, other) + c.service(c.at, connects, relay, "<tcp.transport>tcp://"+localAddr(c.t)+"</tcp.transport>"))
	eventually(c.t, "the peer's offer", member.services.list[0].pool().HasRelay)
}
