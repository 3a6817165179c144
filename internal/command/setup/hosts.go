package setup

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// clusterPort is where members reach one another, as in gateway.xml.
const clusterPort = "5942"

// Hosts sets where the gateway runs. The answer is empty for one host, or lists the addresses of several, separated by
// commas or spaces, or is one DNS name that resolves to all of them.
func (p *Plan) Hosts(answer string) error {
	hosts := words(answer)
	bare := make([]string, len(hosts))
	for i, h := range hosts {
		hosts[i] = asciiHost(h)
		bare[i] = hosts[i]
		if host, _, err := net.SplitHostPort(h); err == nil {
			bare[i] = asciiHost(host)
		}
	}
	if !slices.Equal(bare, hosts) {
		return correct(strings.Join(bare, " "), "%s: all hosts listen on the port of %s", answer, p.Address())
	}
	hosts = distinct(hosts)
	switch {
	case p.Floating && allLocal(hosts):
		return errors.New("a floating address moves between hosts; list their own addresses, such as 10.0.0.1,10.0.0.2")
	case len(hosts) != 1 || isDNSName(hosts[0]):
	case len(bare) > 1:
		return fmt.Errorf("%s is listed twice; each host needs its own address", hosts[0])
	default:
		return fmt.Errorf("%s: leave this empty for one host, list all hosts of the cluster, or give one DNS name that resolves to them all", answer)
	}
	for _, g := range p.groups() {
		if err := g.checkHosts(hosts); err != nil {
			return err
		}
	}
	p.Members, p.discovery = nil, ""
	if len(hosts) == 1 {
		p.discovery = hosts[0]
		return nil
	}
	for _, h := range hosts {
		if strings.Contains(h, ":") {
			h = "[" + h + "]"
		}
		p.Members = append(p.Members, h)
	}
	return nil
}

// distinct returns the first occurrence of each host.
func distinct(hosts []string) (list []string) {
	for _, h := range hosts {
		if !slices.Contains(list, h) {
			list = append(list, h)
		}
	}
	return list
}

// checkHosts returns an error if the hosts cannot serve the current group of client addresses.
func (p *Plan) checkHosts(hosts []string) error {
	everywhere := (len(hosts) < 2 || p.Floating) && p.Named() || wildcard(p.front.Host)
	switch {
	case everywhere && !p.Firewall && p.behindAt("localhost", p.front.Port):
		return frontError("the backend uses port %s of this machine, so the gateway would connect to itself; let clients connect to another port", p.front.Port)
	case len(hosts) == 0:
		return nil
	case p.front.Port == clusterPort:
		return frontError("members reach one another at port %s; let clients connect to another port", clusterPort)
	case p.Firewall && wildcard(p.front.Host):
		return frontError("the inner gateway needs a name that resolves to all hosts, such as wss://gw.example.com/")
	case !p.Named() && !allLocal(hosts):
		return frontError("clients connect to %s, which cannot reach any other host; "+
			"use a name that resolves to all hosts, such as wss://gw.example.com/, or a port alone, such as :8080", p.front.Host)
	case len(hosts) == 1:
		return nil
	}
	return p.checkMembers(hosts)
}

// checkMembers performs the additional checks that apply if the gateway runs on several hosts.
func (p *Plan) checkMembers(hosts []string) error {
	for _, f := range p.fronts {
		if f.Port == p.front.Port && f.Path != p.front.Path && p.sharePath(f, p.front) {
			return frontError("%s and %s take the same requests at each host; keep one of them", p.Address(), p.address(f))
		}
	}
	if path, _ := url.PathUnescape(p.front.Path); slices.ContainsFunc(p.routes, func(b backEnd) bool { return !b.HTTP() }) &&
		strings.ContainsFunc(path, func(r rune) bool { return r <= ' ' || r >= 0x7f }) {
		return frontError("clients are redirected between hosts, and %s is not valid in a redirect; use an ASCII path without spaces", path)
	}
	for _, h := range hosts {
		ip, err := netip.ParseAddr(h)
		switch {
		case err != nil && (strings.ContainsAny(h, "/:_*${}") || conf.CheckAccept("ws://"+h) != nil):
			return fmt.Errorf("%q is not a host; write names or addresses without a port, such as 10.0.0.1 10.0.0.2", h)
		case slices.Contains(p.frontHosts(), h):
			return fmt.Errorf("%s is the address for clients; it must resolve to all hosts, and each host also needs its own address", h)
		case err == nil && ip.IsUnspecified() || h == "localhost":
			return fmt.Errorf("%s is local to each host; use the address at which the other hosts reach it", h)
		case p.behindAt(h, p.front.Port):
			return frontError("%s:%s is the backend's address, so the gateway would connect to itself; let clients connect to another port", h, p.front.Port)
		case !p.Firewall && !slices.ContainsFunc(p.routes, p.redirectsTo): // Without redirects, the host needs no certificate of its own.
		case p.certificate.isNamed() && p.certificate.fault(h) != nil:
			return frontError("clients are redirected to each host over wss: %w; use a certificate for all hosts, or names that it covers", p.certificate.fault(h))
		case p.front.Secure && !p.certificate.isNamed() && !p.ForDevelopment() && p.private(h):
			return fmt.Errorf("clients are redirected to each host over wss, and no CA issues a certificate for %s; use public names, such as gw1.example.com gw2.example.com", h)
		}
	}
	return nil
}

// isDNSName reports whether host can stand for several members. The names of containers may have underscores.
func isDNSName(host string) bool {
	_, err := netip.ParseAddr(host)
	foreign := func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789.-_", r) }
	return err != nil && !isLocal(host) && !strings.ContainsFunc(host, foreign) && strings.Trim(host, "0123456789.") != "" &&
		conf.CheckAccept("ws://"+host) == nil
}

func allLocal(hosts []string) bool {
	return !slices.ContainsFunc(hosts, func(h string) bool { return !isLocal(strings.Trim(h, "[]")) })
}

// Clustered reports whether the gateway is a member of a cluster.
func (p *Plan) Clustered() bool { return len(p.Members) > 0 || p.discovery != "" }

// Discovery returns the DNS name of all members, or "" if they are listed.
func (p *Plan) Discovery() string { return p.discovery }

// NeedsKeyFile reports whether [KeyFile] must be beside the configuration.
func (p *Plan) NeedsKeyFile() bool { return p.Clustered() && !p.KeyInEnvironment }

// OnOneMachine reports whether all members run on this machine, as in a trial setup of a cluster.
func (p *Plan) OnOneMachine() bool { return len(p.Members) > 0 && !p.Named() }

// Balanced reports whether a balancer redirects clients to the members' own addresses. Otherwise each member serves the
// clients that come to it. There is no balancer for a bare port or a single DNS name, where clients may not reach the
// members; for a wildcard host, which a redirect would lose; or for a floating address.
func (p *Plan) Balanced() bool { return len(p.Members) > 0 && p.redirectsTo(p.back) }

// redirectsTo reports whether the route b needs a balancer service, provided that the cluster's members are listed
// individually.
func (p *Plan) redirectsTo(b backEnd) bool {
	return !p.Floating && !b.HTTP() && !wildcard(p.front.Host) && !slices.ContainsFunc(p.frontHosts(), isPattern)
}

// ListensEverywhere reports whether clients are accepted at all addresses of the host. Members on loopback addresses
// share one host, so each takes only its own.
func (p *Plan) ListensEverywhere() bool {
	return p.Named() && (len(p.Members) == 0 || p.Floating || slices.ContainsFunc(p.socketHosts(), wildcard) && !allLocal(p.Members))
}

// Own returns the address at which clients reach one member, with ${member} as its host.
func (p *Plan) Own() string { return p.address(p.front.at("${member}")) }

// SetsAddresses reports whether the generated configuration sets kz:addresses.
func (p *Plan) SetsAddresses() bool { return p.Reachable && slices.ContainsFunc(p.Members, isDNSName) }
