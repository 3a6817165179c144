package udp

import (
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/util/netif"
)

var errNoInterface = errors.New("no such network interface")

// A Host caches this host's network interfaces and their multicast groups, so that many sockets can share one query to
// the kernel. The zero value reads them on first use. It is not safe for concurrent use.
type Host struct {
	interfaces []net.Interface
	groups     map[int][]net.Addr // groups caches the joined multicast groups, by interface index.
}

// find returns the first interface for which match reports true, or errNoInterface.
func (h *Host) find(match func(net.Interface) bool) (*net.Interface, error) {
	if h.interfaces == nil {
		all, err := netif.Links()
		if err != nil {
			return nil, err
		}
		h.interfaces, h.groups = all, make(map[int][]net.Addr)
	}
	at := slices.IndexFunc(h.interfaces, match)
	if at < 0 {
		return nil, errNoInterface
	}
	return &h.interfaces[at], nil
}

func (h *Host) byName(name string) (*net.Interface, error) {
	return h.find(func(i net.Interface) bool { return i.Name == name })
}

// mayHaveGroup reports false if it is certain that no socket on this host has joined group on the interface i. i must
// come from find.
func (h *Host) mayHaveGroup(i *net.Interface, group netip.Addr) bool {
	groups, known := h.groups[i.Index]
	if !known {
		groups, _ = i.MulticastAddrs() // The list is empty if the system does not report groups.
		h.groups[i.Index] = groups
	}
	return len(groups) == 0 || slices.ContainsFunc(groups, func(a net.Addr) bool { return a.String() == group.WithZone("").String() })
}
