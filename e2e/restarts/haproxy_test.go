//go:build linux

package restarts

import (
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/e2e/harness"
)

// haproxyHead begins each configuration. The frontend has the paths of kzfast's kz:probe.listen.
const haproxyHead = `global
	nbthread 1
	maxconn 500
	hard-stop-after %d
defaults
	timeout connect 5s
	timeout client 5m
	timeout server 5m
	retries 3
	option redispatch
frontend probes
	mode http
	bind %s
	http-request return status 200
`

// An haproxyProcess is HAProxy, as a contender or as the load balancer in front of one.
type haproxyProcess struct {
	*harness.Process
	r         *run
	name      string
	file      string
	probeAddr string
}

func (r *run) newHAProxy(name, ip, sections string) *haproxyProcess {
	p := &haproxyProcess{r: r, name: name, probeAddr: hostPort(ip, r.suite.ports.probe)}
	p.file = r.writeFile(name+".cfg", fmt.Sprintf(haproxyHead, drainTimeout.Milliseconds(), p.probeAddr)+sections)
	return p
}

func (p *haproxyProcess) start() {
	p.Process = harness.Start(p.r.t, p.r.rig.Dir, p.name, nil, haproxy.program(p.r.t), "-db", "-f", p.file)
	p.r.await("HAProxy", func() bool { return p.Ended() || harness.Reachable(p.probeAddr) })
	if p.Ended() {
		p.r.t.Fatalf("HAProxy has ended:\n%s", p.Tail(10))
	}
}

func (p *haproxyProcess) terminate() {
	p.r.timeStop(func() {
		p.Signal(syscall.SIGUSR1)
		p.Exit(harness.Patience)
	})
}

func (p *haproxyProcess) kill()    { p.Kill() }
func (p *haproxyProcess) observe() {}

// listen returns a section of the configuration.
func listen(name, mode, bind string, lines ...string) string {
	return fmt.Sprintf("listen %s\n\tmode %s\n\tbind %s\n\t%s\n", name, mode, bind, strings.Join(lines, "\n\t"))
}

// newHAProxyGateway returns HAProxy with the services of a kzfast gateway.
func (r *run) newHAProxyGateway(m *harness.Member) *haproxyProcess {
	u, ports := r.deployment.upstream, r.suite.ports
	var sections string
	if u.isNamed {
		sections += fmt.Sprintf("resolvers dns\n\tnameserver only %s\n\thold nx 1s\n", hostPort(r.ip(253), 53))
	}
	sections += listen("pages", "http", hostPort(m.IP, ports.pages), r.applicationServers(m, u.isSticky)...)
	if r.deployment.socketsVia == ownPort {
		sections += listen("sockets", "http", hostPort(m.IP, ports.sockets), r.applicationServers(m, false)...)
	}
	sections += listen("tcp", "tcp", hostPort(m.IP, ports.tcp), r.servers(ports.tcp)...)
	if r.stream != noStream {
		sections += listen("stream", "tcp", hostPort(m.IP, ports.stream), "server only "+r.suite.brokers.addrOf(r.stream))
	}
	return r.newHAProxy(m.Name, m.IP, sections)
}

// applicationServers returns the lines of a section whose backends speak HTTP.
func (r *run) applicationServers(m *harness.Member, isSticky bool) []string {
	u := r.deployment.upstream
	lines := []string{"source " + m.IP}
	if isSticky {
		lines = append(lines, "cookie serverid insert indirect nocache dynamic", "dynamic-cookie-key restarts")
	}
	if u.hasProbe {
		lines = append(lines, "option httpchk GET "+healthPath)
	}
	if u.isTLS {
		lines = append(lines, "default-server ssl ca-file "+r.authority)
	}
	return slices.Concat(lines, r.servers(r.suite.ports.pages), u.haproxyPolicy) // the last balance counts
}

// servers returns the lines that list the backends. They have HAProxy's default checks: every 2 s, with fall 3 and rise 2.
func (r *run) servers(port int) []string {
	u := r.deployment.upstream
	lines := []string{"balance leastconn"}
	if u.isNamed {
		return append(lines, fmt.Sprintf("server-template backend %d %s check resolvers dns init-addr none", u.size(), hostPort(backendHost, port)))
	}
	for i, b := range r.backends {
		line := fmt.Sprintf("server %s %s check", b.name, hostPort(b.ip, port))
		if u.isBackup(i) || u.hasStandby && i > 0 {
			line += " backup"
		} else if u.weights != nil {
			line += fmt.Sprint(" weight ", u.weights[i])
		}
		lines = append(lines, line)
	}
	return lines
}

// startLoadBalancer starts HAProxy in front of the gateways, and returns its address. It checks each port by connecting
// to it, or else polls /ready once for all ports.
func (r *run) startLoadBalancer(pollsReady bool) string {
	ip, ports := r.ip(100), r.suite.ports
	servers := func(port int, check func(*harness.Member) string) []string {
		lines := []string{"balance roundrobin"}
		for _, m := range r.rig.Members {
			lines = append(lines, fmt.Sprintf("server %s %s %s", m.Name, hostPort(m.IP, port), check(m)))
		}
		return lines
	}
	var sections string
	check := func(*harness.Member) string { return "check inter 1s" }
	if pollsReady {
		sections = "backend ready\n\toption httpchk GET /ready\n\t" + strings.Join(servers(ports.probe, check), "\n\t") + "\n"
		check = func(m *harness.Member) string { return "track ready/" + m.Name }
	}
	for _, port := range []int{ports.pages, ports.sockets, ports.tcp} {
		sections += listen(fmt.Sprint("port-", port), "tcp", hostPort(ip, port), servers(port, check)...)
	}
	r.newHAProxy("load-balancer", ip, sections).start()
	return ip
}
