//go:build linux

package soak

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A chaosWorld is what surrounds the gateways: DNS and a memory limit. Both need a mount namespace. Without one,
// backends have no names, and the operations on these do nothing.
type chaosWorld struct {
	zone    *harness.Zone // nil without a mount namespace
	dnsMode sync.Mutex    // held by the operation that disturbs DNS
	cgroup  string        // directory that takes the place of the gateways' control group
}

const (
	// chaosFollowTime is how long a gateway may take to follow a backend to its new address.
	chaosFollowTime = 2 * time.Second
	chaosMemory     = 8 << 30
)

// surround gives the gateways their name servers and their control group, and the backends that move their names.
func (p *chaosTopology) surround() {
	if !harness.CanHaveDNS() {
		return
	}
	p.zone, p.cgroup = p.UseDNS("timeout:1"), filepath.Join(p.Dir, "cgroup")
	for _, s := range []*chaosServer{p.web, p.tcp, p.chats[0], p.chats[1]} {
		ip, port, _ := net.SplitHostPort(s.Addr)
		p.zone.Set(s.host(), ip)
		s.authority = s.host() + ":" + port
	}
	if err := os.Mkdir(p.cgroup, 0o700); err != nil {
		p.T.Fatal(err)
	}
	p.limitMemory(chaosMemory)
	const mounts = `mount --bind "$0/resolv.conf" /etc/resolv.conf && at=/sys/fs/cgroup && { [ ! -d $at/memory ] || at=$at/memory; } && mount --bind "$0/cgroup" $at`
	p.Around = func(_ *harness.Member, argv ...string) []string {
		return append([]string{"unshare", "-m", "sh", "-c", mounts + ` && exec "$@"`, p.Dir}, argv...)
	}
}

// limitMemory writes a limit as both versions of control groups show it.
func (p *chaosTopology) limitMemory(bytes int) {
	for name, prefix := range map[string]string{"memory.max": "", "memory.stat": "hierarchical_memory_limit "} {
		if err := os.Rename(p.File(name, prefix+harness.Itoa(bytes)+"\n"), filepath.Join(p.cgroup, name)); err != nil {
			p.T.Error(err)
		}
	}
}

func (s *chaosServer) host() string { return s.name + ".example.test" }

// relocate gives a server that is down the other one of two addresses, and tells DNS.
func (c *chaosRun) relocate(s *chaosServer) {
	if c.zone == nil {
		return
	}
	ip, port, _ := net.SplitHostPort(s.Addr)
	ip = c.Network + map[bool]string{true: ".241", false: ".240"}[strings.HasSuffix(ip, ".240")]
	s.Addr = ip + ":" + port
	s.moved.Store(true)
	c.zone.Set(s.host(), ip)
}

// moveBackend is a crash after which the server comes back at another address.
func (c *chaosRun) moveBackend(s chaosStep) { c.crash(s, eventBackendMove, c.relocate) }

// disturbDNS has the first name server go silent, or both be slow. That delays only the discovery of a new address.
func (c *chaosRun) disturbDNS(s chaosStep) {
	if c.zone == nil {
		return
	}
	c.dnsMode.Lock()
	defer c.dnsMode.Unlock()
	events := make(map[*chaosServer]*chaosEvent)
	for _, backend := range []*chaosServer{c.web, c.tcp} {
		events[backend] = c.begin(eventDNS, backend.name, []string{"first server silent", "both slow"}[s.variant])
	}
	c.zone.SetModes([][]harness.DNSMode{{harness.DNSSilent, harness.DNSWorks}, {harness.DNSSlow, harness.DNSSlow}}[s.variant]...)
	time.Sleep(2 * s.hold)
	c.zone.SetModes(harness.DNSWorks, harness.DNSWorks)
	time.Sleep(time.Second) // for the lookups in flight
	for backend, e := range events {
		c.finish(e)
		if backend.moved.Load() {
			c.mu.Lock()
			e.kind = eventStaleAddress
			c.mu.Unlock()
		}
	}
}

// failProbes has the web server fail its health checks while it serves requests, until one has seen that.
func (c *chaosRun) failProbes(s chaosStep) {
	defer c.finish(c.begin(eventProbesFail, chaosWeb, ""))
	before := c.probesFailed.Load()
	c.failsProbes.Store(true)
	defer c.failsProbes.Store(false)
	if !harness.Holds(harness.Patience, func() bool { return c.probesFailed.Load() > before }) {
		c.failf("no health check reaches the web server")
	}
	time.Sleep(s.hold)
}

// changeMemory lowers the memory limit, and raises it again once a gateway has noticed.
func (c *chaosRun) changeMemory(s chaosStep) {
	if c.zone == nil {
		return
	}
	defer c.finish(c.begin(eventMemoryLimit, "", ""))
	c.limitMemory(chaosMemory / 4)
	defer c.limitMemory(chaosMemory)
	if !harness.Holds(harness.Patience, func() bool {
		return slices.ContainsFunc(c.all(), func(g *chaosGateway) bool {
			g.file.Lock()
			defer g.file.Unlock()
			return strings.Contains(g.Text(0), "memory limit changed")
		})
	}) {
		c.failf("no gateway follows the memory limit")
	}
	time.Sleep(s.hold)
}

// moveMember kills a member, which returns under its name at another cluster address.
func (c *chaosRun) moveMember(s chaosStep) {
	if s.gateway == c.office {
		s.gateway = c.outer[0]
	}
	c.restart(s, eventKill, syscall.SIGKILL, func(g *chaosGateway) {
		g.clusterAddress = "tcp://" + g.IP + ":" + harness.Itoa(harness.FreePort())
		c.configure(g)
	})
}

// checkAlarms waits until no member reports a backend or another member as down.
func (c *chaosRun) checkAlarms() {
	var left []harness.Alarm
	if !harness.Holds(harness.Patience, func() bool {
		var alarms struct{ Items []harness.Alarm }
		_, text, err := c.outer[0].get("/api/v1/alarms")
		if err != nil || json.Unmarshal([]byte(text), &alarms) != nil {
			return false
		}
		left = slices.DeleteFunc(alarms.Items, func(a harness.Alarm) bool { return a.Severity != "critical" })
		return len(left) == 0
	}) {
		c.failf("critical alarms outlast their causes: %+v", left)
	}
}
