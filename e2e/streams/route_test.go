//go:build linux

package streams

import (
	"fmt"
	"net"
	"strconv"
	"syscall"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A route is what stands between a client and its server.
type route struct {
	via    proxy
	layout layout // zero unless the proxy is kzfast
}

type proxy string

const (
	direct        proxy = "direct"
	haproxy       proxy = "haproxy"
	latestRelease proxy = "release"
	workingTree   proxy = "tree"
)

// A layout is one gateway, or an outer one that has the client and an inner one that has the server.
type layout struct {
	name       string
	link       link
	stopsInner bool // a drain or shutdown is that of the inner gateway
}

// A link connects two gateways.
type link int

const (
	noLink link = iota
	webSocketLink
	reverseLink
)

var (
	oneProxy    = layout{name: "proxy"}
	pair        = layout{name: "pair", link: webSocketLink}
	pairInner   = layout{name: "pair-inner", link: webSocketLink, stopsInner: true}
	tunnel      = layout{name: "tunnel", link: reverseLink}
	tunnelInner = layout{name: "tunnel-inner", link: reverseLink, stopsInner: true}
)

func (l layout) gateways() int {
	if l.link == noLink {
		return 1
	}
	return 2
}

func (r route) isKzfast() bool { return r.via != direct && r.via != haproxy }

func (r route) String() string {
	if !r.isKzfast() {
		return string(r.via)
	}
	return r.layout.name + "." + string(r.via)
}

// startProxies starts the route to the server, and sets the address that the client dials.
func (r *run) startProxies() {
	if r.via == direct {
		r.host, r.port = r.serverHostPort()
		return
	}
	r.host, r.port = r.rig.Members[0].IP, strconv.Itoa(r.rig.Port)
	var keystore string
	if r.accept == tlsSocket {
		keystore, r.authority = harness.MakeCertificate(r.t, r.host)
	}
	if r.via == haproxy {
		r.configureHAProxy(keystore)
		r.startHAProxy()
		return
	}
	r.startGateways(keystore)
}

// entrance returns the address that the client dials.
func (r *run) entrance() string { return net.JoinHostPort(r.host, r.port) }

const haproxyConfig = `global
	nbthread 1
	maxconn 50
	hard-stop-after %d
defaults
	mode tcp
	timeout connect 1m
	timeout client 5m
	timeout server 5m
listen story
	bind %s
	server only %s
frontend readiness
	mode http
	bind %s
	http-request return status 200
`

func (r *run) configureHAProxy(keystore string) {
	bind := r.entrance()
	if keystore != "" {
		bind += " ssl crt " + keystore
	}
	r.writeFile("haproxy.cfg", fmt.Sprintf(haproxyConfig, r.event.deadline().Milliseconds(), bind, r.serverAddr, r.readinessAddr()))
}

// readinessAddr is where HAProxy can be probed without a connection to the server.
func (r *run) readinessAddr() string { return r.rig.BrokerAddr(202) }

func (r *run) startHAProxy(args ...string) {
	r.haproxy = r.start("haproxy", append([]string{"-db", "-f", r.file("haproxy.cfg")}, args...)...)
	r.await("HAProxy", func() bool { return harness.Reachable(r.readinessAddr()) })
}

// operateHAProxy causes the event. A graceful stop stands for a shutdown and a drain, and a new process for the others.
func (r *run) operateHAProxy() {
	old := r.haproxy
	if r.event.stopsProxy() {
		old.Signal(syscall.SIGUSR1)
	} else {
		r.startHAProxy("-sf", strconv.Itoa(old.Cmd.Process.Pid))
	}
	old.WaitFor("stopped", 0, harness.Patience)
}
