package udp

import (
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/util/netif"
)

var errNoInterface = errors.New("no such network interface")

// A Host is a view of this host's interfaces that many sockets share, so that the kernel is asked once. The zero value
// reads them at its first use. It is not safe for several goroutines.
type Host struct {
	interfaces []net.Interface
	groups     map[int][]net.Addr // by the index of an interface
}

// find returns the first interface that fits, or errNoInterface.
func (h *Host) find(fits func(net.Interface) bool) (*net.Interface, error) {
	if h.interfaces == nil {
		all, err := netif.Links()
		if err != nil {
			return nil, err
		}
		h.interfaces, h.groups = all, make(map[int][]net.Addr)
	}
	at := slices.IndexFunc(h.interfaces, fits)
	if at < 0 {
		return nil, errNoInterface
	}
	return &h.interfaces[at], nil
}

func (h *Host) byName(name string) (*net.Interface, error) {
	return h.find(func(i net.Interface) bool { return i.Name == name })
}

// mayHaveGroup is false if no socket of this host has joined group on i, which find has listed.
func (h *Host) mayHaveGroup(i *net.Interface, group netip.Addr) bool {
	groups, known := h.groups[i.Index]
	if !known {
		groups, _ = i.MulticastAddrs() // none if the system does not tell
		h.groups[i.Index] = groups
	}
	return len(groups) == 0 || slices.ContainsFunc(groups, func(a net.Addr) bool { return a.String() == group.WithZone("").String() })
}
