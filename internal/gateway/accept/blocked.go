package accept

import (
	"net"
	"slices"

	"github.com/kzfast/kzfast/engine"
)

// A Blocked is a port that a gateway needs and cannot open. One release tells it to another, so fields may only be added.
type Blocked struct {
	UDP   bool
	Port  uint16
	Fault string // for the operator
}

// Blocked tries to bind each planned address, and releases it at once. A multicast group shares its port.
func (ls Upgrade) Blocked() (list []Blocked) {
	for _, k := range ls.sockets {
		if engine.PipeName(k.addr) != "" || k.addr.Addr().IsMulticast() {
			continue
		}
		if err := k.tryBind(); err != nil && !k.optional(err) {
			list = append(list, Blocked{k.udp, k.addr.Port(), k.openFault(err, true).Error()})
		}
	}
	return list
}

func (k *socket) tryBind() error {
	if !k.udp {
		return engine.TryBind(k.addr, k.options())
	}
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(k.addr))
	if err != nil {
		return err
	}
	return c.Close()
}

// Uses reports whether the port of b is one of these listeners.
func (ls Upgrade) Uses(b Blocked) bool {
	return slices.ContainsFunc(ls.sockets, func(k *socket) bool {
		return k.udp == b.UDP && k.addr.Port() == b.Port && engine.PipeName(k.addr) == ""
	})
}
