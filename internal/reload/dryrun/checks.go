package dryrun

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/operators/management"
)

// CheckCertificates says whose clients would not get in any more at the gateway of next, because its certificate is not valid: this one
// still has the one before.
func (g *Generation) CheckCertificates(next *Plan) error {
	for host, why := range next.Invalid {
		if g.Certificates != nil && g.Certificates.Fault(host) == nil {
			return fmt.Errorf("%s; clients get the previous certificate, which a new process would not have; install a valid certificate", why)
		}
	}
	return nil
}

// blockedClusterPorts is [Gateway.BlockedAddresses] for the cluster port.
func (g *Generation) BlockedClusterPorts() (list []accept.Blocked) {
	for _, addr := range g.ClusterPort.Binds() {
		if err := engine.TryBind(addr, engine.ListenOptions{}); err != nil {
			fault := fmt.Sprintf("%s: cannot open the cluster port %s: %v%s", g.Config.Cluster.Pos, addr, err, accept.Remedy("tcp", addr, err, true))
			list = append(list, accept.Blocked{Port: addr.Port(), Fault: fault})
		}
	}
	return list
}

// BlockedAddresses returns the addresses for clients, operators and probes that g, which has not been started, could not
// open now.
func (g *Generation) BlockedAddresses() []accept.Blocked {
	list := g.sockets().Blocked()
	for _, b := range management.Binds(g.Config) {
		addrs, _ := b.Resolve(g.Config.Resolver()) // Rehearse reports a name that is not found
		for _, addr := range addrs {
			if err := engine.TryBind(addr, engine.ListenOptions{}); err != nil {
				fault := fmt.Sprintf("<%s>: cannot open %s: %v%s", b.Option, addr, err, accept.Remedy("tcp", addr, err, true))
				list = append(list, accept.Blocked{Port: addr.Port(), Fault: fault})
			}
			if b.Host == "" && b.Iface == "" { // see management.listen
				break
			}
		}
	}
	return list
}

// CheckAddresses fails if the gateway of next needs a new port that it cannot open. The ports of g are no obstacle: it
// hands them over.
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
