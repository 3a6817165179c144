//go:build linux

package availability

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Shape is a way to deploy a cluster.
type Shape struct {
	name       string
	port       int
	linger     time.Duration // its kz:drain.linger
	usesACME   bool
	listsHosts bool // the members have names and addresses that stay
	member     func(*cluster, *member) container
	inner      func(*cluster, *member) container // a gateway beside each backend, if not nil
}

// The shapes.
var (
	// Balancer is a file with listed hosts, a balancer in front of a proxy, and an http.proxy.
	Balancer = &Shape{name: "balancer", port: 443, linger: time.Second, listsHosts: true, member: withBalancer}
	// Run is kzfast run with nothing but environment variables.
	Run = &Shape{name: "run", port: 443, linger: time.Second, usesACME: true, member: fromEnvironment}
	// Chart is what the Helm chart renders for an http.proxy.
	Chart = &Shape{name: "chart", port: 8443, linger: 5 * time.Second, member: fromChart}
	// TwoTiers is Run in front of a cluster of inner gateways with kz:client.grace.
	TwoTiers = &Shape{name: "two-tiers", port: 443, linger: time.Second, usesACME: true, member: fromEnvironment, inner: innerGateway}
)

// A container says how to run and drain a gateway.
type container struct {
	program            string
	env, args, preStop []string
}

const (
	appPort   = "3000"
	innerPort = "8080"
	grace     = "30s"
)

// deadline is that of drains. It is long enough for a call that begins at the end of the linger.
func (c *cluster) deadline() time.Duration {
	d := c.Shape.linger + c.Event.callLength + 3*time.Second + c.Slack
	if c.Event.isRelease != nil {
		// A second stream can follow on a keep-alive connection, and the release may abort that too at the deadline.
		d += c.Event.callLength
	}
	return d
}

// isRelease reports whether m runs the latest release instead of the working tree.
func (c *cluster) isRelease(m *member) bool {
	return c.Event.isRelease != nil && c.Event.isRelease(m.generation)
}

func (c *cluster) container(m *member, args ...string) container {
	box := container{program: harness.Kzfast(c.T), args: args, preStop: []string{"drain", "--wait", "--deadline", c.deadline().String()}}
	if c.isRelease(m) { // It has the defaults of a kzfast file only on request.
		box.program, box.env = harness.Latest.Program(c.T), []string{"KZFAST_DEFAULTS=1.5"}
	}
	return box
}

func (c *cluster) keyVariable() string {
	lines := strings.Fields(string(harness.ReadFile(c.T, c.keyFile)))
	return "KZFAST_CLUSTER_KEY=" + lines[len(lines)-1]
}

func fromEnvironment(c *cluster, m *member) container {
	port := appPort
	if c.Shape.inner != nil {
		port = innerPort
	}
	box := c.container(m, "run")
	box.env = append(box.env,
		"KZFAST_FRONT=https://"+publicName+"/", "KZFAST_BEHIND=http://"+backendName+":"+port,
		"KZFAST_HOSTS="+membersName, c.keyVariable(),
	)
	if c.ca == nil {
		box.env = append(box.env, "KZFAST_CERTIFICATE="+c.certificate)
	} else {
		box.env = append(box.env, "KZFAST_PROBE_LISTEN=:9001", "KZFAST_ACME_DIRECTORY="+c.ca.Directory, "KZFAST_ACME_CA_FILE="+c.ca.CAFile)
	}
	if c.Grace {
		box.env = append(box.env, "KZFAST_GRACE="+grace)
	}
	return box
}

func innerGateway(c *cluster, m *member) container {
	box := c.container(m, "run")
	box.env = append(box.env,
		"KZFAST_FRONT=:"+innerPort, "KZFAST_BEHIND=http://127.0.0.1:"+appPort, "KZFAST_GRACE="+grace,
		"KZFAST_HOSTS="+backendName, c.keyVariable(),
	)
	return box
}

func withBalancer(c *cluster, m *member) container {
	e, properties := harness.Elements, ""
	if c.Grace {
		properties = harness.Props("kz:client.grace", grace)
	}
	public, app := "wss://"+publicName+socketPath, backendName+":"+appPort
	peer := func(host int) string { return "tcp://" + hostName(host) + ":5942" }
	text := e(
		"cluster", e("name", "gateway", "accept", peer(m.host), "connect", peer(0), "connect", peer(1), "connect", peer(2), "kz:key-file", c.keyFile),
		"service-defaults", harness.Options("wss.bind", "443", "https.bind", "443"),
		"service", e("name", "public", "accept", public, "type", "balancer"),
		"service", e("name", "sockets", "accept", "wss://"+hostName(m.host)+socketPath, "connect", "ws://"+app+socketPath, "balance", public, "type", "proxy")+properties,
		"service", e("name", "site", "accept", "https://"+publicName+"/", "connect", "http://"+app+"/", "type", "http.proxy")+properties,
		"security", e("kz:certificate", e("kz:file", c.certificate)),
		"kz:gateway", e("kz:probe.listen", "9001"),
	)
	return c.container(m, "-config", c.write(hostName(m.host)+".xml", e("gateway-config", text)))
}

// fromChart takes the configuration, arguments, environment and preStop command from the chart. Only the paths of its volumes change.
func fromChart(c *cluster, m *member) container {
	root, properties, config := "..", "", fmt.Sprintf("member-%d.xml", m.host)
	if c.isRelease(m) {
		root = harness.Latest.Source(c.T)
	}
	if c.Grace {
		properties = `"kz:client.grace": ` + grace
	}
	values := c.write("values.yaml", fmt.Sprintf(`hosts: [%q]
services: [{name: site, type: http.proxy, path: /, connect: "http://%s:%s/", properties: {%s}}]
tls: {secretName: tls}
drainSeconds: %.0f
`, c.authority(), backendName, appPort, properties, c.deadline().Seconds()))
	mount := strings.NewReplacer("/etc/kzfast/member.xml", filepath.Join(c.dir, config), "/etc/kzfast-key/cluster.key", c.keyFile,
		"/etc/kzfast-tls/tls.crt", c.certificate, "/etc/kzfast-tls/tls.key", c.certificate)
	pod := RenderPod(c.T, root, c.ip(m.host), mount, "--values", values)
	c.write(config, pod.Config)
	box := c.container(m, pod.Args...)
	box.env, box.preStop = append(box.env, pod.Env...), pod.PreStop
	return box
}
