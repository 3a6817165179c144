package gateway

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/accept"
)

// BlockedAddresses returns the addresses for clients, operators and probes that g, which has not been started, could not
// open now.
func (g *Gateway) BlockedAddresses() []accept.Blocked {
	list := newHandover(g).sockets.Blocked()
	for _, b := range operatorBinds(g.cfg) {
		addrs, _ := b.Resolve(conf.SystemResolver{}) // the start reports a name that is not found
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
func (g *Gateway) CheckAddresses(next *Outlook) error {
	for _, b := range next.Blocked {
		forOperators := !b.UDP && slices.ContainsFunc(operatorBinds(g.cfg), func(own conf.Bind) bool { return int(own.Port) == int(b.Port) })
		if !forOperators && !newHandover(g).sockets.Uses(b) {
			return errors.New(b.Fault)
		}
	}
	return nil
}

// operatorBinds returns the addresses that are configured for operators and probes.
func operatorBinds(cfg *conf.Config) []conf.Bind {
	o := &cfg.Gateway.Operators
	return slices.DeleteFunc([]conf.Bind{o.Listen, o.Probe}, func(b conf.Bind) bool { return b.Port == 0 })
}
