package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

const maxResolved = 64 // addresses one seed may stand for

// A seed is one configured place to find members.
type seed struct {
	host string
	port uint16
}

func (s seed) String() string { return net.JoinHostPort(s.host, strconv.Itoa(int(s.port))) }

// named reports whether DNS has to say who the seed is.
func (s seed) named() bool {
	_, err := netip.ParseAddr(s.host)
	return err != nil
}

// parseSeed splits "host:port".
func parseSeed(s string) (seed, error) {
	host, port, err := net.SplitHostPort(s)
	n, perr := strconv.ParseUint(port, 10, 16)
	if err != nil || perr != nil || host == "" || n == 0 {
		return seed{}, fmt.Errorf("cluster seed %q: host:port expected", s)
	}
	return seed{host, uint16(n)}, nil
}

// A lookup gives the addresses of a host name, as [net.Resolver.LookupNetIP] does.
type lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

func systemLookup(ctx context.Context, _, host string) ([]netip.Addr, error) {
	return resolver.Default.Refresh(ctx, host)
}

// resolve gives the addresses a seed stands for at this moment.
func (s seed) resolve(ctx context.Context, find lookup) ([]netip.AddrPort, error) {
	addrs, err := find(ctx, "ip", s.host)
	var out []netip.AddrPort
	for _, a := range addrs[:min(len(addrs), maxResolved)] {
		out = append(out, netip.AddrPortFrom(a.Unmap(), s.port))
	}
	return out, err
}
