//go:build linux

package webapp

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An Option is a set of features of the gateway.
type Option uint8

// The options.
const (
	Grace Option = 1 << iota
	Compression
	Sticky
	Pages
	SocketProxy // WebSockets below /api/rooms go through a proxy service; not part of All

	None Option = 0
	All         = Grace | Compression | Sticky | Pages
)

// A Setup is a named set of options.
type Setup struct {
	Name    string
	Options Option
}

// Setups has no option, each option by itself, and all options.
var Setups = []Setup{{"none", None}, {"grace", Grace}, {"compression", Compression}, {"sticky", Sticky}, {"pages", Pages}, {"all", All}}

// gracePeriod is longer than any test waits.
const gracePeriod = "5m"

// A Gateway is a kzfast binary and its configuration.
type Gateway struct {
	Program  string
	Options  Option
	Defaults string // the version of the defaults, which only release 1.9.0 needs
	File     *File  // nil for what the program's own 'kzfast new' writes

	// Metrics reports whether the transcript gets the sum of a metric. If it is nil, the transcript gets none.
	// Otherwise the gateway has a single event loop, so that the sums do not depend on how connections are spread.
	Metrics func(name string) bool
}

// A File is a configuration as users write it, with only what the application needs. Of the options, it supports [Grace].
type File struct {
	Properties   string // of the services that have a backend
	StripsPrefix bool   // the backend gets its paths without /api
	OmitsFiles   bool   // no service has the paths outside of /api, as if another server had them
	SocketProxy  bool   // WebSockets below /api/rooms/ go through a proxy service instead of the http.proxy
	UsesDNS      bool   // the backend has a name, which leads to the first of two replicas
}

// A site is what a gateway serves.
type site struct {
	port, dist string
	backends   []string // addresses
}

// start runs the gateway on loopback.
func (g *Gateway) start(t *testing.T, d *deployment, s site) *gatewayProcess {
	write := g.generatedConfig
	if g.File != nil {
		write = g.plainConfig
	}
	dir, argv := folderWith(t, map[string]string{"gateway.xml": write(t, d, s)}), []string{g.Program, "-config", "gateway.xml"}
	if d.dns != nil {
		argv = d.dns.command(t, argv)
	}
	runtimeDir, err := os.MkdirTemp(harness.Scratch, "run-") // short enough for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	env := []string{"XDG_RUNTIME_DIR=" + runtimeDir}
	if g.Metrics != nil {
		env = append(env, "GOMAXPROCS=1")
	}
	process := harness.Start(t, dir, "gateway", env, argv...)
	process.WaitFor(harness.Started, 0, harness.Patience)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(process.Tail(10))
		}
	})
	return newGatewayProcess(t, process, g)
}

func (g *Gateway) flags(t *testing.T, d *deployment, s site) []string {
	flags := []string{"--front", ":" + s.port}
	switch d.route {
	case OwnTLS:
		store, _ := certificate(t)
		flags = []string{"--front", d.origin(appHost) + "/", "--front", d.origin(apiHost) + "/", "--certificate", store}
	case TLSProxy:
		flags = append(flags, "--trusted-proxies", "127.0.0.1")
	}
	for _, backend := range s.backends {
		flags = append(flags, "--behind", "/api=http://"+backend)
		if g.Options&SocketProxy != 0 {
			flags = append(flags, "--behind", "/api/rooms=ws://"+backend)
		}
	}
	if g.Options&Sticky != 0 {
		flags = append(flags, "--sticky")
	}
	if g.Options&Grace != 0 {
		flags = append(flags, "--grace", gracePeriod)
	}
	if g.Options&Compression != 0 {
		flags = append(flags, "--compression")
	}
	if g.Options&Pages != 0 {
		flags = append(flags, "--pages", d.origin(appHost))
	}
	if g.Defaults != "" {
		flags = append(flags, "--defaults", g.Defaults)
	}
	return append(flags, "--files", s.dist)
}

func (g *Gateway) generatedConfig(t *testing.T, d *deployment, s site) string {
	config := harness.Output(t, exec.Command(g.Program, append([]string{"new", "-"}, g.flags(t, d, s)...)...))
	before := ".bind>" + s.port + "<"
	if !strings.Contains(config, before) {
		t.Fatalf("no %q in the configuration:\n%s", before, config)
	}
	return strings.ReplaceAll(config, before, ".bind>127.0.0.1:"+s.port+"<")
}

// plainConfig returns the configuration that g.File describes.
func (g *Gateway) plainConfig(t *testing.T, d *deployment, s site) string {
	if g.Options&^Grace != 0 {
		t.Fatal("a File supports no other option than Grace")
	}
	secure, children := "", ""
	if d.route == OwnTLS {
		store, _ := certificate(t)
		secure, children = "s", harness.Elements("security", harness.Elements("keystore", harness.Elements("file", store)))
	}
	options := harness.Elements("tcp.bind", "127.0.0.1:"+s.port)
	if d.route == TLSProxy {
		options += harness.Elements("kz:trusted.proxies", "127.0.0.1")
	}
	add := func(kind, scheme, path, connect, properties, more string) {
		accept := func(host string) string { return scheme + secure + "://" + host + ":" + d.port + path }
		service := harness.Elements("name", kind, "accept", accept(appHost), "accept", accept(apiHost))
		if connect != "" {
			service += harness.Elements("connect", scheme+"://"+s.backends[0]+connect)
		}
		children += harness.Elements("service", service+harness.Elements("type", kind, "properties", properties, "accept-options", options)+more)
	}
	properties, prefix := g.File.Properties, "/api/"
	if g.Options&Grace != 0 {
		properties += harness.Elements("kz:client.grace", gracePeriod)
	}
	if g.File.StripsPrefix {
		prefix = "/"
	}
	if !g.File.OmitsFiles {
		add("directory", "http", "/", "", harness.Elements("directory", "file://"+s.dist, "welcome-file", "index.html"), "")
	}
	add("http.proxy", "http", "/api/", prefix, properties, "")
	if g.File.SocketProxy {
		add("proxy", "ws", "/api/rooms/", prefix+"rooms/", properties, harness.Elements("connect-options", harness.Elements("kz:connect.request", "client")))
	}
	attribute := ""
	if g.Defaults != "" {
		attribute = fmt.Sprintf(" kz:defaults=%q", g.Defaults)
	}
	return "<gateway-config" + attribute + ">" + children + "</gateway-config>"
}
