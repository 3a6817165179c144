package setup

import (
	"fmt"
	"net/netip"
	"strings"
)

// TrustProxies sets the addresses and networks of the proxies in front of the gateway, from a list separated by commas
// or spaces.
func (p *Plan) TrustProxies(answer string) error {
	list := words(answer)
	for _, text := range list {
		network, err := netip.ParsePrefix(text)
		if a, notIP := netip.ParseAddr(text); notIP == nil {
			network, err = a.Prefix(a.BitLen())
		}
		if err != nil || network.Addr().Is4In6() {
			return fmt.Errorf("%q is neither an IP address nor a network; write a list such as 10.0.0.0/8,192.0.2.7", text)
		}
	}
	p.proxies = list
	return nil
}

// TrustedProxies returns the value of kz:trusted.proxies, or "" for none.
func (p *Plan) TrustedProxies() string { return strings.Join(p.proxies, ",") }
