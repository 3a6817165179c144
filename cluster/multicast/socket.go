package multicast

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/net/ipv4"

	"github.com/kzfast/kzfast/internal/util/netif"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// A socket hears the group on some interfaces and speaks on each of them. One
// goroutine may receive while another sends.
type socket struct {
	*ipv4.PacketConn
	group netip.AddrPort
	on    []net.Interface
}

func open(group netip.AddrPort, on []net.Interface, ttl int) (*socket, error) {
	var names []string
	for _, i := range on {
		names = append(names, i.Name)
	}
	c, err := udp.Listen(group, names...)
	if err != nil {
		return nil, err
	}
	s := &socket{ipv4.NewPacketConn(c), group, on}
	// Without loopback the members of one host do not hear each other.
	if err := errors.Join(s.SetMulticastLoopback(true), s.SetMulticastTTL(ttl)); err != nil {
		c.Close()
		return nil, fmt.Errorf("multicast group %s: %w", group, err)
	}
	// The socket hears other groups on its port as well: the destination tells.
	// Where the system does not say it, the signature must do.
	_ = s.SetControlMessage(ipv4.FlagDst, true)
	return s, nil
}

// send writes b once on each interface. An interface that is down hinders no
// other.
func (s *socket) send(b []byte) {
	for i := range s.on {
		if s.SetMulticastInterface(&s.on[i]) == nil {
			_, _ = s.WriteTo(b, nil, net.UDPAddrFromAddrPort(s.group))
		}
	}
}

// receive waits for one datagram to the group and gives its length in b; a
// datagram longer than b is cut.
func (s *socket) receive(b []byte) (n int, from net.Addr, err error) {
	for {
		n, to, from, err := s.ReadFrom(b)
		if err != nil || to == nil || to.Dst == nil || to.Dst.Equal(s.group.Addr().AsSlice()) {
			return n, from, err
		}
	}
}

// interfaces gives the interfaces to announce and listen on: the one named, or
// the one that owns self, or for a wildcard self every one that can multicast.
func interfaces(name string, self netip.Addr) ([]net.Interface, error) {
	all, err := netif.List()
	if err != nil {
		return nil, fmt.Errorf("multicast interfaces: %w", err)
	}
	has := func(flags net.Flags) func(netif.Interface) bool {
		return func(i netif.Interface) bool { return i.Flags&(flags|net.FlagLoopback) == flags }
	}
	owns := func(i netif.Interface) bool { return i.Has(self) }
	covers := func(i netif.Interface) bool {
		return slices.ContainsFunc(i.Addresses, func(a netif.Address) bool { return a.Contains(self) })
	}
	var choices []func(netif.Interface) bool // the first that fits any interface counts
	switch {
	case name != "":
		choices = append(choices, func(i netif.Interface) bool { return i.Name == name })
	case self.IsUnspecified():
		choices = append(choices, has(net.FlagUp|net.FlagMulticast), has(net.FlagUp|net.FlagLoopback))
	default: // 127.0.0.5 belongs to the 127.0.0.1/8 of lo
		choices = append(choices, owns, covers)
	}
	for _, fits := range choices {
		var on []net.Interface
		for _, i := range all {
			if fits(i) {
				on = append(on, i.Interface)
			}
		}
		if len(on) > 0 {
			return on, nil
		}
	}
	if name != "" {
		return nil, fmt.Errorf("multicast interface %q does not exist", name)
	}
	return nil, fmt.Errorf("multicast interface: this machine has none for the address %s", self)
}
