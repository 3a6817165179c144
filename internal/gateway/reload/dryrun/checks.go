package dryrun

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/operators/management"
)

// CheckCertificates returns an error if the planned configuration next would replace a host's valid TLS certificate
// with an invalid one.
func (g *Generation) CheckCertificates(next *Plan) error {
	for host, why := range next.Invalid {
		if g.Certificates != nil && g.Certificates.Fault(host) == nil {
			return fmt.Errorf("%s; clients get the previous certificate, which a new process would not have; install a valid certificate", why)
		}
	}
	return nil
}

// BlockedClusterPorts tries to bind each of g's cluster addresses, and returns those that fail, with the reason.
func (g *Generation) BlockedClusterPorts() (list []accept.Blocked) {
	for _, addr := range g.ClusterPort.Binds() {
		if err := engine.TryBind(addr, engine.ListenOptions{}); err != nil {
			fault := fmt.Sprintf("%s: cannot open the cluster port %s: %v%s", g.Config.Cluster.Pos, addr, err, accept.Remedy("tcp", addr, err, true))
			list = append(list, accept.Blocked{Port: addr.Port(), Fault: fault})
		}
	}
	return list
}

// BlockedAddresses tries to bind g's client, admin and health check addresses, and returns those that fail, with the
// reason. g must not have been started.
func (g *Generation) BlockedAddresses() []accept.Blocked {
	list := g.sockets().Blocked()
	for _, b := range management.Binds(g.Config) {
		addrs, _ := b.Resolve(g.Config.Resolver()) // gateway.PlanUpgrade reports a name that does not resolve.
		for _, addr := range addrs {
			if err := engine.TryBind(addr, engine.ListenOptions{}); err != nil {
				fault := fmt.Sprintf("<%s>: cannot open %s: %v%s", b.Option, addr, err, accept.Remedy("tcp", addr, err, true))
				list = append(list, accept.Blocked{Port: addr.Port(), Fault: fault})
			}
			if b.Host == "" && b.Iface == "" { // One wildcard socket serves both IPv4 and IPv6.
				break
			}
		}
	}
	return list
}

// CheckAddresses fails if next needs a port that it cannot bind. Ports that g has open do not count, since next
// inherits them.
func (g *Generation) CheckAddresses(next *Plan) error {
	for _, b := range next.Blocked {
		forOperators := !b.UDP && slices.ContainsFunc(management.Binds(g.Config), func(own conf.Bind) bool { return int(own.Port) == int(b.Port) })
		if !forOperators && !g.sockets().Uses(b) {
			return errors.New(b.Fault)
		}
	}
	for _, b := range next.Cluster {
		if !slices.ContainsFunc(g.ClusterPort.Binds(), func(own netip.AddrPort) bool { return own.Port() == b.Port }) {
			return errors.New(b.Fault)
		}
	}
	return nil
}

func (g *Generation) sockets() accept.Upgrade { return accept.Upgrade{Listeners: g.Listeners} }
