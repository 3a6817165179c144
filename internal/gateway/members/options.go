package members

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
)

var profiles = []cluster.Profile{conf.FastProfile: cluster.Fast, conf.LANProfile: cluster.LAN, conf.WANProfile: cluster.WAN}

// clusterOptions translates the cluster element.
func clusterOptions(c *conf.Cluster, r conf.Resolver, log *slog.Logger, version string) (cluster.Options, error) {
	addr, err := c.AcceptAddr(c.Accepts[0], r)
	if err != nil {
		return cluster.Options{}, fmt.Errorf("%s: cluster accept %s: %w", c.Pos, c.Accepts[0], err)
	}
	bind := netip.AddrPortFrom(addr, uint16(c.Accepts[0].Port))
	o := cluster.Options{
		Name: c.Name, Bind: bind, Interface: c.MulticastInterface, TTL: c.MulticastTTL,
		Keys: c.Keys, Profile: profiles[c.Profile], Product: version,
		Logger: log.With("component", "cluster"), OnlySeeds: c.OnlyNamed(r),
	}
	for _, u := range c.Accepts[1:] {
		a, err := clusterAddr(u, r)
		if err != nil {
			return o, fmt.Errorf("%s: cluster accept %s: %w", c.Pos, u, err)
		}
		o.Extra = append(o.Extra, a.Addr())
	}
	if c.Advertise != "" {
		if o.Advertise, err = advertised(c.Advertise, bind.Port(), r); err != nil {
			return o, fmt.Errorf("%s: kz:advertise %s: %w", c.Pos, c.Advertise, err)
		}
	}
	for _, u := range c.Connects {
		if u.Scheme != "udp" {
			o.Seeds = append(o.Seeds, u.Authority())
			continue
		}
		group, err := clusterAddr(u, r)
		if err != nil {
			return o, fmt.Errorf("%s: cluster connect %s: %w", c.Pos, u, err)
		}
		if group.Addr().IsMulticast() {
			o.Multicast = group
		} else {
			o.Seeds = append(o.Seeds, u.Authority())
		}
	}
	return o, nil
}

// advertised reads host or host:port, where host may be a name.
func advertised(text string, port uint16, r conf.Resolver) (netip.AddrPort, error) {
	host, own, err := net.SplitHostPort(text)
	if err != nil {
		return clusterAddr(conf.URI{Host: strings.Trim(text, "[]"), Port: int(port)}, r)
	}
	n, err := strconv.ParseUint(own, 10, 16)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return clusterAddr(conf.URI{Host: host, Port: int(n)}, r)
}

// clusterAddr is the first address of a cluster URI.
func clusterAddr(u conf.URI, r conf.Resolver) (netip.AddrPort, error) {
	addrs, err := u.Resolve(r)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return addrs[0], nil
}

// joinFault is the error of a cluster element at pos that gives no membership.
func (m *Members) joinFault(pos conf.Pos, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s: [C-14] error: %w%s", pos, err, m.Remedy("tcp", m.joining.Bind, err))
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s: [C-7] error: %w", pos, err)
	}
	return fmt.Errorf("%s: %w", pos, err)
}
