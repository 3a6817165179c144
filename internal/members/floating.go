package members

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/operators/report"
)

// checkFloating finds the public addresses of an accept that this host has, but does not listen on. It connects to each,
// because a load balancer on the same host may listen there.
func checkFloating(ctx context.Context, a *conf.Accept, public, bound []netip.Addr) (list []api.Finding) {
	for _, addr := range HostAddresses() {
		if addr.IsLoopback() || a.Bind.Port != a.URI.Port || !slices.Contains(public, addr) || slices.Contains(bound, addr) {
			continue
		}
		at := netip.AddrPortFrom(addr, uint16(a.Bind.Port))
		if c, err := new(net.Dialer).DialContext(ctx, "tcp", at.String()); err == nil {
			c.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			list = append(list, report.Finding(api.Warning, "for a floating address, bind the port alone on every member, as 'kzfast new --floating' does",
				"clients of %s are refused at %s: this host has that address, but the member listens only on %s", a.URI.Host, at, addresses(bound)))
		}
	}
	return list
}
