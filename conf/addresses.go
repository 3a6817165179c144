package conf

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/util/netif"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A Resolver answers what only the host knows. [SystemResolver] asks the
// operating system; tests pass their own.
type Resolver interface {
	// LookupHost gives the addresses of a host name, which is never a literal.
	LookupHost(host string) ([]netip.Addr, error)
	// Interfaces lists the interfaces of this host with their addresses, and the labels
	// that some of these have.
	Interfaces() ([]Interface, error)
	// OpensMissing reports whether sockets can be opened at an address that this host does not have yet.
	OpensMissing(netip.Addr) bool
}

// An Interface is one network interface of this host.
type Interface struct {
	Name  string
	Addrs []netip.Addr
}

// SystemResolver asks the operating system, and for names the resolver of the process.
type SystemResolver struct{}

// LookupHost implements [Resolver].
func (SystemResolver) LookupHost(host string) ([]netip.Addr, error) {
	return resolver.Default.Refresh(context.Background(), host)
}

// Interfaces implements [Resolver].
func (SystemResolver) Interfaces() ([]Interface, error) {
	ifs, err := netif.List()
	if err != nil {
		return nil, err
	}
	var out, aliases []Interface
	for _, i := range ifs {
		found := Interface{Name: i.Name}
		for _, a := range i.Addresses {
			found.Addrs = append(found.Addrs, a.Addr().Unmap())
			aliases = addAlias(aliases, a)
		}
		out = append(out, found)
	}
	return append(out, aliases...), nil
}

// addAlias lists a under its label if that is an alias such as eth0:1, which KAAZING Gateway takes for an interface.
func addAlias(aliases []Interface, a netif.Address) []Interface {
	if !strings.Contains(a.Label, ":") {
		return aliases
	}
	at := slices.IndexFunc(aliases, func(known Interface) bool { return known.Name == a.Label })
	if at < 0 {
		return append(aliases, Interface{Name: a.Label, Addrs: []netip.Addr{a.Addr()}})
	}
	aliases[at].Addrs = append(aliases[at].Addrs, a.Addr())
	return aliases
}

// OpensMissing implements [Resolver]. It is what those set who have an address move from host to host.
func (SystemResolver) OpensMissing(a netip.Addr) bool {
	set, _ := os.ReadFile("/proc/sys/net/" + familyOf(a) + "/ip_nonlocal_bind")
	return strings.TrimSpace(string(set)) == "1"
}

// familyOf is what Linux calls the settings of an address' kind.
func familyOf(a netip.Addr) string {
	if a.Is4() {
		return "ipv4"
	}
	return "ipv6"
}

// Resolve gives the socket addresses to open (§5.3): all of an accept host,
// the first of a bind host (but see [Bind.IsOwnName]), all of an interface, 0.0.0.0 and [::] for a port alone;
// IPv4 first, without repetitions; none of a pipe. It may block on name servers.
func (b Bind) Resolve(r Resolver) ([]netip.AddrPort, error) {
	if b.Pipe != "" {
		return nil, nil
	}
	if b.Iface == "" && b.Host == "" {
		return WithPort([]netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}, b.Port), nil
	}
	addrs, err := resolve(r, b.Host, b.Iface)
	if err == nil && b.IsOwnName() {
		addrs, err = b.ownAddrs(r, addrs)
	} else if err == nil && b.Option != "" && b.Iface == "" {
		addrs = addrs[:1]
	}
	return WithPort(addrs, b.Port), err
}

// Resolve gives the addresses behind a connect URI, in the order to try them.
// It may block on name servers.
func (u URI) Resolve(r Resolver) ([]netip.AddrPort, error) {
	addrs, err := resolve(r, u.Host, u.Iface)
	return WithPort(addrs, u.Port), err
}

// WithPort returns the addresses, each with the given port.
func WithPort(addrs []netip.Addr, port int) []netip.AddrPort {
	var out []netip.AddrPort
	for _, a := range addrs {
		out = append(out, netip.AddrPortFrom(a, uint16(port)))
	}
	return out
}

// An UnknownInterfaceError names the interface that is not there and those
// that are.
type UnknownInterfaceError struct {
	Name  string
	Known []string
}

func (e *UnknownInterfaceError) Error() string {
	return fmt.Sprintf("interface %q does not exist; this host has: %s", shown(e.Name), list(e.Known))
}

// resolve gives at least one address or an error.
func resolve(r Resolver, host, iface string) ([]netip.Addr, error) {
	var found []netip.Addr
	switch a, err := netip.ParseAddr(host); {
	case iface != "":
		if found, err = interfaceAddrs(r, iface); err != nil {
			return nil, err
		}
	case err == nil:
		found = []netip.Addr{a}
	default:
		if found, err = r.LookupHost(host); err != nil {
			return nil, fmt.Errorf("cannot resolve %s: %w", host, err)
		}
	}
	if found = resolver.IPv4First(found); len(found) == 0 {
		return nil, fmt.Errorf("%s has no address", hostText(host, iface))
	}
	return found, nil
}

// interfaceAddrs leaves out link-local addresses: clients elsewhere do not reach them.
func interfaceAddrs(r Resolver, name string) ([]netip.Addr, error) {
	ifs, err := r.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("cannot list interfaces: %w", err)
	}
	unknown := &UnknownInterfaceError{Name: name}
	for _, i := range ifs {
		if strings.EqualFold(i.Name, name) {
			return slices.DeleteFunc(slices.Clone(i.Addrs), netip.Addr.IsLinkLocalUnicast), nil
		}
		unknown.Known = append(unknown.Known, i.Name)
	}
	return nil, unknown
}
