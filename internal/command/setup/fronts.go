package setup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// setFronts sets the addresses that clients connect to, and chooses the main one.
//
// The admin socket, the services and a generated certificate are named after the main address, so the choice must not
// change between releases. If the addresses differ only in their host names, it is the first, and otherwise the last.
func (p *Plan) setFronts(list []front) error {
	main := list[0]
	if slices.ContainsFunc(list, func(f front) bool { return !f.isAliasOf(main) }) {
		main = list[len(list)-1]
	}
	fronts := []front{main}
	for _, f := range list {
		if slices.Contains(fronts, f) {
			continue
		}
		for _, other := range fronts {
			if err := p.checkPair(other, f); err != nil {
				return err
			}
		}
		fronts = append(fronts, f)
	}
	p.fronts, p.certificate = fronts, certificate{}
	p.selectGroup(main)
	return nil
}

// isAliasOf reports whether f and other differ at most in their host names.
func (f front) isAliasOf(other front) bool {
	return f == other || f.at(other.Host) == other && !wildcard(f.Host) && !wildcard(other.Host)
}

// checkPair returns an error if one gateway cannot serve both addresses a and b.
func (p *Plan) checkPair(a, b front) error {
	switch {
	case p.Firewall:
		return fmt.Errorf("%s: a tunnel is written for one address; keep %s, and add the others to both files", p.address(b), p.address(a))
	case a.Port != b.Port:
	case a.Secure != b.Secure:
		return fmt.Errorf("%s and %s need port %s with and without TLS; give one of them another port", p.address(a), p.address(b), a.Port)
	case (a.Host == b.Host || wildcard(a.Host) && wildcard(b.Host)) && p.sharePath(a, b):
		return fmt.Errorf("%s and %s take the same requests; keep one of them", p.address(a), p.address(b))
	}
	return nil
}

// sharePath reports whether a service at the client address a would have the same path as a service at b.
func (p *Plan) sharePath(a, b front) bool {
	return slices.ContainsFunc(p.routes, func(x backEnd) bool {
		return slices.ContainsFunc(p.routes, func(y backEnd) bool { return !(x.IsLogin && y.IsLogin) && a.pathOf(x) == b.pathOf(y) })
	})
}

// pathOf returns the URL path at which clients of f reach the backend b, without a trailing slash.
func (f front) pathOf(b backEnd) string { return strings.TrimSuffix(f.below(b).Path, "/") }

// below returns the client address of the backend b: f with the route of b appended to its path. The route of the login
// pages replaces the path instead, because the authentication server generates the links to them.
func (f front) below(b backEnd) front {
	switch {
	case b.IsLogin:
		f.Path = b.Route
	case b.Route != "":
		f.Path = strings.TrimSuffix(f.Path, "/") + b.Route
	}
	return f
}

// selectGroup restricts p to the client address first, and the addresses that differ from it only in their host names.
func (p *Plan) selectGroup(first front) {
	p.front = first
	p.aliases = p.hostsOf(func(f front) bool { return f != first && f.isAliasOf(first) })
}

// groups returns a plan for each group of client addresses that differ only in their host names, the main group first.
// Each group needs its own services, because a service has only one bind address per scheme.
func (p *Plan) groups() []*Plan {
	list := []*Plan{p}
	for _, f := range p.fronts {
		if !slices.ContainsFunc(list, func(g *Plan) bool { return f.isAliasOf(g.front) }) {
			g := *p
			g.selectGroup(f)
			list = append(list, &g)
		}
	}
	return list
}

// hostsOf returns the distinct hosts of the client addresses for which matches returns true.
func (p *Plan) hostsOf(matches func(front) bool) (hosts []string) {
	for _, f := range p.fronts {
		if matches(f) && !slices.Contains(hosts, f.Host) {
			hosts = append(hosts, f.Host)
		}
	}
	return hosts
}

// secureHosts returns the hosts that need a certificate.
func (p *Plan) secureHosts() []string { return p.hostsOf(func(f front) bool { return f.Secure }) }

// socketHosts returns the hosts that share a port with this group, and must therefore listen at the same addresses.
func (p *Plan) socketHosts() []string {
	return append(p.frontHosts(), p.hostsOf(func(f front) bool { return f.Port == p.front.Port })...)
}

// uniqueSuffix returns suffix, with a number appended if it is already in taken.
func uniqueSuffix(taken map[string]bool, suffix string) string {
	unique := suffix
	for n := 2; taken[unique]; n++ {
		unique = suffix + "-" + strconv.Itoa(n)
	}
	return unique
}

// SharesBind reports whether all client addresses differ only in their host names, so that one bind option in
// service-defaults covers all services.
func (p *Plan) SharesBind() bool {
	return !slices.ContainsFunc(p.fronts, func(f front) bool { return !f.isAliasOf(p.fronts[0]) })
}

// HasOwnBind reports whether the current service needs its own bind options, instead of those in service-defaults.
func (p *Plan) HasOwnBind() bool {
	return p.ListensEverywhere() || len(p.Members) > 0 && !p.SharesBind() || p.IsOptional()
}

// IsOptional reports whether the current client address gets kz:bind.optional, so that the gateway starts even if it
// cannot open the port. That applies to every port but the main one.
func (p *Plan) IsOptional() bool { return p.front.Port != p.fronts[0].Port }
