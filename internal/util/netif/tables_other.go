//go:build !linux

package netif

import (
	"fmt"
	"net"
	"net/netip"
)

func links() ([]net.Interface, error) { return net.Interfaces() }

func addressesByIndex(links []net.Interface) (map[int][]Address, error) {
	byIndex := make(map[int][]Address)
	for _, link := range links {
		addrs, err := link.Addrs()
		if err != nil {
			return nil, fmt.Errorf("interface %s: %w", link.Name, err)
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				byIndex[link.Index] = append(byIndex[link.Index], Address{Prefix: p})
			}
		}
	}
	return byIndex, nil
}
