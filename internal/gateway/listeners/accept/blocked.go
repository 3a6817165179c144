package accept

import (
	"math"
	"slices"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// A Blocked describes a port that a gateway needs but cannot open. Different releases exchange it during an upgrade, so
// fields may only be added.
type Blocked struct {
	UDP       bool
	Port      uint16
	Fault     string // the error message for the operator
	Interface string // the interface on which a multicast group cannot be joined
}

// IsDenied reports whether the program lacks the privilege to open the port. It checks the text of Fault, because older
// releases report nothing else.
func (b Blocked) IsDenied() bool {
	return b.Port < privilegedPorts && strings.Contains(b.Fault, syscall.EACCES.Error())
}

// privilegedPorts is the number of privileged ports, and so the lowest port that any user may bind.
const privilegedPorts = 1024

// Blocked returns the planned addresses that cannot be bound. It binds each one, and releases it at once.
func (ls Upgrade) Blocked() []Blocked { return ls.blockedBelow(math.MaxUint16 + 1) }

// Privileged is like Blocked, but checks only the ports below 1024.
func (ls Upgrade) Privileged() []Blocked { return ls.blockedBelow(privilegedPorts) }

func (ls Upgrade) blockedBelow(port int) (list []Blocked) {
	for _, k := range ls.sockets {
		if engine.PipeName(k.addr) != "" || int(k.addr.Port()) >= port {
			continue
		}
		if err := k.tryBind(); err != nil && !k.optional(err) {
			list = append(list, Blocked{k.udp, k.addr.Port(), k.openFault(err, true).Error(), k.groupInterface()})
		}
	}
	return list
}

func (k *socket) tryBind() error {
	if !k.udp {
		return engine.TryBind(k.addr, k.options())
	}
	c, err := udp.Listen(k.addr, k.groupInterface())
	if err != nil {
		return err
	}
	return c.Close()
}

// groupInterface returns the interface that is configured for a multicast group, or "".
func (k *socket) groupInterface() string {
	if !k.addr.Addr().IsMulticast() {
		return ""
	}
	return k.owner.AcceptOptions.UDPInterface
}

// Uses reports whether these listeners hold the port of b. A port that is still waiting to be opened does not count.
func (ls Upgrade) Uses(b Blocked) bool {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	return slices.ContainsFunc(ls.sockets, func(k *socket) bool {
		isMissing := k.listener == nil && k.datagrams == nil && !k.shut && slices.Contains(ls.unopened, k)
		onInterface := b.Interface == "" || b.Interface == k.groupInterface()
		return k.udp == b.UDP && k.addr.Port() == b.Port && engine.PipeName(k.addr) == "" && onInterface && !isMissing
	})
}
