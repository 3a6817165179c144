//go:build linux

package soak

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A chaosRoute is a way through the gateways: the path of a service, or a name for one without a path.
type chaosRoute string

const (
	routeEcho         chaosRoute = "/echo"
	routeSpare        chaosRoute = "/spare"
	routeChat         chaosRoute = "/chat"
	routeSocket       chaosRoute = "/socket"
	routeWeb          chaosRoute = "/web/"
	routeFarWeb       chaosRoute = "/far-web/"
	routePair         chaosRoute = "/pair/"
	routeFile         chaosRoute = "/files/data"
	routeLargeFile    chaosRoute = "/files/large"
	routeTunnelSocket chaosRoute = "/tunnel-socket"
	routeTunnelWeb    chaosRoute = "/tunnel-web/"
	routeFeed         chaosRoute = "feed"
	routeRelay        chaosRoute = "relay"
	routeTCP          chaosRoute = "tcp"
	routeTunnelTCP    chaosRoute = "tunnel tcp"

	routeQueueSocket    chaosRoute = "/queue-socket"
	routeQueueForward   chaosRoute = "/queue-forward"
	routeQueueWeb       chaosRoute = "/queue-web/"
	routeQueueTCP       chaosRoute = "queue tcp"
	routeHandoverSocket chaosRoute = "/handover-socket"
	routeHandoverWeb    chaosRoute = "/handover-web/"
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
	case routeFarWeb:
		f.behind = []string{p.uplinks[f.entry.Name].name}
		if f.entry.wasCutOff.Load() {
			f.traits |= isViaPeer
			for _, peer := range p.peersOf(f.entry) {
				f.behind = append(f.behind, peer.Name)
			}
		}
	case routeRelay:
		f.traits |= isBalanced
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
	case routeQueueTCP:
		port, secure = p.queueRawPort, p.queueSecureRawPort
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
