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

// dnsLag is for how long after a change names are looked up at each poll. DNS often learns of an address after the host.
const dnsLag = time.Minute

// A host is the network as last polled. It is a [conf.Resolver] that does not wait for slow name servers.
type host struct {
	conf.Resolver
	names       *resolver.Resolver
	fingerprint func() (string, error)
	canBind     func(netip.Addr) bool

	seen       string // fingerprint of interfaces
	interfaces []conf.Interface
	changedAt  time.Time
}

func newHost(names *resolver.Resolver) host {
	h := host{Resolver: conf.SystemResolver{}, names: names, fingerprint: fingerprint, canBind: canBind}
	h.seen, _ = fingerprint() // before any socket opens, so that no change is missed
	return h
}

// fingerprint describes all interfaces and addresses.
func fingerprint() (string, error) {
	interfaces, err := netif.List()
	return fmt.Sprint(interfaces), err
}

// canBind is false for an IPv6 address whose duplicate address detection has not ended.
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

// has reports whether a socket at a can receive anything. It is true while the interfaces are unknown.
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
	Resolve func(conf.Resolver) []netip.Addr // what a reload would bind
	Grows   bool                             // it takes further addresses, and not only those that replace one
	Remedy  string                           // if set, the loss of its first address raises an alarm
}

// newAddrs returns the addresses for whose sake l needs a reload, sorted. An address that is only gone needs none: its socket
// works again when it returns. Nor does one of several that is replaced, as temporary IPv6 addresses are all the time.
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
