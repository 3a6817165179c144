package setup

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Redirects returns a plan for each host name whose port 80 redirects to TLS.
func (p *Plan) Redirects() (list []*Plan) {
	hosts := p.hostsOf(func(f front) bool { return f.Secure && f.Port == usualPort(true) })
	frontHasPort80 := slices.ContainsFunc(p.fronts, func(f front) bool { return f.Port == usualPort(false) })
	if p.NoRedirect || len(hosts) == 0 || frontHasPort80 || p.backendHasPort80() {
		return nil
	}
	for i, host := range hosts {
		s := *p
		s.aliases = hosts // All hosts share the socket.
		s.back = backEnd{Name: "redirect", Type: "http.redirect"}
		if i > 0 {
			s.back.Suffix = "-" + strconv.Itoa(i+1)
		}
		s.front = front{Host: host, Port: usualPort(false), Path: "/"}
		list = append(list, &s)
	}
	return list
}

// Location returns the URL to which port 80 redirects.
func (p *Plan) Location() string {
	return p.address(front{Secure: true, Host: p.front.Host, Port: usualPort(true), Path: "/"})
}

// backendHasPort80 reports whether a backend uses port 80 of the gateway's host. With a redirect on that port, the
// backend could not start after the gateway.
func (p *Plan) backendHasPort80() bool {
	if p.Firewall && p.Named() {
		return false
	}
	hosts := slices.Concat([]string{"localhost"}, p.secureHosts(), p.Members)
	addrs, _ := net.InterfaceAddrs() // After an error, only the names above are checked.
	for _, a := range addrs {
		if network, err := netip.ParsePrefix(a.String()); err == nil {
			hosts = append(hosts, network.Addr().String())
		}
	}
	return slices.ContainsFunc(hosts, func(h string) bool { return p.behindAt(strings.Trim(h, "[]"), usualPort(false)) })
}
