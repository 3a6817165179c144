package conf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The zone of an IPv6 address, as in [fe80::1%eth0], is taken as it is written. That works for tcp, ssl and udp. A URL
// needs the percent sign escaped, and a Host header cannot have a zone at all. These findings are warnings, because the
// other services of such a configuration work. Login servers and ACME directories are URLs that net/url decodes.

// A dialedURI is a URI that the gateway connects to.
type dialedURI struct {
	pos        Pos
	subject    string // for messages
	uri        URI
	address    URI  // where the connection goes
	publicHost bool // the Host header is not that of uri
	isConnect  bool // http.transport can give it another address
}

func (c *Config) dialedURIs() (list []dialedURI) {
	for s := range c.Started {
		for _, u := range s.Connects {
			if address := s.Carrier(u).URI; isIPv6(u) || isIPv6(address) {
				list = append(list, dialedURI{s.Pos, fmt.Sprintf("service %q: <connect>", shown(s.Name)), u, address, s.SendsPublicHost(u), true})
			}
		}
		if u := s.ForwardAuth.Server; isIPv6(u) {
			list = append(list, dialedURI{pos: s.Pos, subject: fmt.Sprintf("service %q: <kz:forward.auth>", shown(s.Name)), uri: u, address: u})
		}
	}
	for _, m := range c.Meetings {
		if m.Service != nil { // an outer gateway listens there
			continue
		}
		endpoint := dialedURI{pos: m.Pos, subject: "the tunnel endpoint", uri: m.Place, address: m.Place}
		if m.Proxy != nil {
			proxy := URI{Scheme: "tcp", Host: strings.Trim(m.Proxy.Host[:strings.LastIndexByte(m.Proxy.Host, ':')], "[]")}
			endpoint.subject, endpoint.address = "the tunnel endpoint or its proxy", proxy
		}
		list = append(list, endpoint)
	}
	return list
}

func isIPv6(u URI) bool { return strings.Contains(u.Host, ":") }

// linkLocalZone returns the zone of u, and whether u is an IPv6 address that needs one.
func linkLocalZone(u URI) (zone string, isLinkLocal bool) {
	a, _ := u.Addr()
	return a.Zone(), a.Is6() && a.IsLinkLocalUnicast()
}

func isIndex(zone string) bool {
	_, err := strconv.Atoi(zone)
	return err == nil
}

// zoneFault says why no host can connect to d, or returns "".
func (d dialedURI) zoneFault() string {
	switch zone, needsZone := linkLocalZone(d.address); {
	case needsZone && zone == "":
		return "a link-local IPv6 address needs a zone"
	case d.hasZoneInURL():
		return "an IPv6 zone is not supported with the scheme " + d.uri.Scheme
	case needsZone && strings.HasPrefix(zone, "25") && !isIndex(zone):
		return "%25 before an IPv6 zone is not decoded"
	}
	return ""
}

// hasZoneInURL reports whether d is an HTTP or WebSocket URL that fails because it has a zone.
func (d dialedURI) hasZoneInURL() bool {
	zone, needsZone := linkLocalZone(d.uri)
	switch {
	case zone == "" || d.uri.Raw():
		return false
	case d.uri.Scheme == "ws" || d.uri.Scheme == "wss":
		return !d.publicHost
	}
	_, err := d.uri.URL()
	return err != nil || needsZone && d.address.Host == d.uri.Host // then it is escaped, and is dialed like that
}

func (d dialedURI) remedy() string {
	const other = "use an address that is not link-local"
	switch {
	case d.uri.Raw():
		return other + ", or write it as in [fe80::1%eth0]"
	case d.isConnect:
		return other + ", or write a host name, and the address in <http.transport>, as in tcp://[fe80::1%eth0]:8080"
	}
	return other
}

// checkZones warns of the addresses that cannot be connected to because of their zone.
func (l *loader) checkZones() {
	for _, d := range l.cfg.dialedURIs() {
		if fault := d.zoneFault(); fault != "" {
			l.warnf(d.pos, "U-1", "%s %s cannot work: %s; %s", d.subject, d.shown(), fault, d.remedy())
		}
	}
}

// shown leaves out the query, which may have a secret.
func (d dialedURI) shown() string { return d.uri.Scheme + "://" + d.uri.Authority() }

// checkZones warns of the zones that name no interface of this host.
func (h *host) checkZones(rep *report, c *Config) {
	for _, d := range c.dialedURIs() {
		zone, needsZone := linkLocalZone(d.address)
		if !needsZone || isIndex(zone) || d.zoneFault() != "" {
			continue
		}
		links, _ := h.r.Interfaces() // newHost has had no error
		if !slices.ContainsFunc(links, func(i Interface) bool { return i.Name == zone }) {
			rep.warnf(d.pos, "B-5", "%s %s cannot work: this host has no interface %s; correct the IPv6 zone, or write the interface's index", d.subject, d.shown(), zone)
		}
	}
}
