package hostwatch

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/util/netif"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// dnsLag is how long host names keep being resolved at every poll after a network change, because DNS records often lag
// behind the host's new address.
const dnsLag = time.Minute

// A host holds the host's network state as of the last poll. It is a [conf.Resolver] that does not wait for slow name
// servers.
type host struct {
	conf.Resolver
	names       *resolver.Resolver
	fingerprint func() (string, error)
	canBind     func(netip.Addr) bool

	seen       string // the fingerprint of the last poll
	interfaces []conf.Interface
	changedAt  time.Time
}

func newHost(names *resolver.Resolver) host {
	h := host{Resolver: conf.SystemResolver{}, names: names, fingerprint: fingerprint, canBind: canBind}
	h.seen, _ = fingerprint() // before any socket opens, so that no change is missed
	return h
}

// fingerprint returns a string that changes whenever an interface or an address changes.
func fingerprint() (string, error) {
	interfaces, err := netif.List()
	return fmt.Sprint(interfaces), err
}

// canBind reports whether a socket can bind to a. It cannot while IPv6 duplicate address detection is running.
func canBind(a netip.Addr) bool {
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 0)))
	return err == nil && c.Close() == nil
}

// refresh polls the network, and reports whether it has changed. A failed poll changes nothing.
func (h *host) refresh() (changed bool) {
	now, err := h.fingerprint()
	if err != nil || now == h.seen && h.interfaces != nil {
		return false
	}
	interfaces, err := h.Resolver.Interfaces()
	if err != nil {
		return false
	}
	if changed = now != h.seen; changed {
		h.changedAt = time.Now()
	}
	h.seen, h.interfaces = now, interfaces
	return changed
}

// has reports whether this host has the address a, so that a socket bound to it can receive. It is true while the
// interfaces are unknown.
func (h *host) has(a netip.Addr) bool {
	return h.interfaces == nil || a.IsUnspecified() || a.IsLoopback() || a.IsMulticast() ||
		slices.ContainsFunc(h.interfaces, func(i conf.Interface) bool { return slices.Contains(i.Addrs, a.WithZone("")) })
}

func (h *host) Interfaces() ([]conf.Interface, error) { return h.interfaces, nil }

func (h *host) LookupHost(name string) ([]netip.Addr, error) {
	if time.Since(h.changedAt) < dnsLag {
		ctx, cancel := context.WithTimeout(context.Background(), resolver.Grace)
		defer cancel()
		h.names.Renew(ctx, name)
	}
	addrs, _ := h.names.Cached(name)
	return addrs, nil
}

// A Listener is a configured address, host name or interface, with the addresses that are bound for it.
type Listener struct {
	Name    string
	Addrs   []netip.Addr
	Resolve func(conf.Resolver) []netip.Addr // returns the addresses that a reload would bind
	Grows   bool                             // the listener also binds additional addresses, not only replacements
	Remedy  string                           // if set, the loss of its first address raises an alarm
}

// newAddrs returns the sorted addresses that l needs a reload to bind. An address that has only disappeared needs no
// reload, because its socket works again when it returns. Nor does the replacement of one address among several, which
// happens constantly with temporary IPv6 addresses.
func (l *Listener) newAddrs(h *host, names conf.Resolver) (added []string) {
	lost := slices.DeleteFunc(slices.Clone(l.Addrs), h.has)
	if len(lost) == 0 && !l.Grows {
		return nil
	}
	for _, a := range l.Resolve(names) {
		isAlike := func(old netip.Addr) bool { return old.Is4() == a.Is4() && old.IsGlobalUnicast() == a.IsGlobalUnicast() }
		replaces := slices.ContainsFunc(lost, isAlike) && !slices.ContainsFunc(l.Addrs, func(old netip.Addr) bool { return isAlike(old) && h.has(old) })
		if (replaces || l.Grows) && !slices.Contains(l.Addrs, a) && h.has(a) && h.canBind(a) {
			added = append(added, a.String())
		}
	}
	slices.Sort(added)
	return added
}
