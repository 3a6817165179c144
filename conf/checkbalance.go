package conf

import (
	"cmp"
	"reflect"
	"slices"
)

// checkBalance is H-1 to H-5, H-8 and H-10 (§14.3). Under 2016/06 the counterpart
// of a balancer or a service may stand in another member's file. Tolerated services
// count: they have the URIs even if nothing answers there.
func (l *loader) checkBalance() {
	var balancerURIs []URI
	accepted := make(map[URI]bool)
	balanced := make(map[URI]*Service)
	for s, a := range l.cfg.Accepts {
		if s.Type == "balancer" {
			balancerURIs = append(balancerURIs, a.URI)
			accepted[a.URI] = true
		}
	}
	l.cfg.balanced = make(map[URI][]*Service)
	clustered := l.cfg.Cluster != nil || l.root.one("cluster") != nil
	for _, s := range l.cfg.Services {
		for _, u := range s.Balances {
			at := l.balancePos(s, u)
			switch {
			case accepted[u] || l.unsure:
			case l.ns.balancesApart():
				l.warnf(at, "H-1", "service %q: no balancer of this file accepts balance URI %s; make sure that another member has one (balancers here accept: %s)", shown(s.Name), u, orNone(uris(balancerURIs)))
			default:
				l.errorf(at, "H-1", "service %q: balance URI: %s does not point to a balancer service's accept URI in the configuration file, unable to launch the Gateway; nothing balances it, add a balancer that accepts %s (balancers accept: %s), or use namespace %s if another member has one", shown(s.Name), u, u, orNone(uris(balancerURIs)), NS201606.URI())
			}
			l.checkSame(s, balanced[u], u, at)
			balanced[u], l.cfg.balanced[u] = s, append(l.cfg.balanced[u], s)
		}
		l.checkPairs(s)
		if len(s.Balances) > 0 && !clustered {
			l.warnf(l.balancePos(s, s.Balances[0]), "H-8", "service %q has balance URIs but there is no cluster element; it will only be balanced inside this process: add a cluster to balance over members", shown(s.Name))
		}
	}
	for s, a := range l.cfg.Accepts {
		for _, behind := range l.cfg.balanced[a.URI] {
			l.checkBalancerRules(s, a, behind, l.balancePos(behind, a.URI))
		}
		switch {
		case s.Type != "balancer" || balanced[a.URI] != nil || l.unsure:
		case l.ns.balancesApart():
			l.warnf(a.Pos, "H-2", "balancer %q: no service in this file is balanced by %s; make sure that a service on another member has <balance>%s</balance>", shown(s.Name), a.URI, a.URI)
		default:
			l.errorf(a.Pos, "H-2", "balancer %q: Detected orphaned balancer accept URI: %s, no balance URIs in the configuration file point to this balancer service.  Unable to launch the Gateway.; it leads nowhere, add <balance>%s</balance> to a service, or use namespace %s if one of another member has it", shown(s.Name), a.URI, a.URI, NS201606.URI())
		}
	}
	l.checkBalancers()
	l.markUnserved()
}

// BalancedBy returns the services that have u as a balance URI, in document order.
func (c *Config) BalancedBy(u URI) []*Service { return c.balanced[u] }

// markUnserved finds balancer URIs of this file that lead to tolerated services only.
func (l *loader) markUnserved() {
	started := make(map[URI]bool)
	for _, s := range l.cfg.Services {
		for _, u := range s.Balances {
			started[u] = started[u] || s.Tolerated == ""
		}
	}
	for s, a := range l.cfg.Accepts {
		serves, balanced := started[a.URI]
		a.Unserved = s.Type == "balancer" && balanced && !serves
	}
}

func orNone(s string) string { return cmp.Or(s, "none") }

// balancePos is where a service names a balance URI.
func (l *loader) balancePos(s *Service, u URI) Pos { return l.balances[use{s, u}] }

// A use is a URI in a service.
type use struct {
	s *Service
	u URI
}

// checkPairs is H-3, H-4 and H-5 of one service. Every accept is published
// under every balance URI, so each pair of one scheme is looked at.
func (l *loader) checkPairs(s *Service) {
	for _, b := range s.Balances {
		at := l.balancePos(s, b)
		matched := false
		for _, a := range s.Accepts {
			if l.full() {
				return
			}
			switch diff := difference(a.URI, b); {
			case a.URI == b && l.ns.balancesApart():
				l.warnf(at, "H-5", "service %q: balance %s is also its own accept, and clients are never redirected to the same address; accept on the member's own host name", shown(s.Name), b)
			case a.URI == b:
				l.errorf(at, "H-5", "service %q: balance %s is also its own accept and would redirect to itself; clients would be redirected in a circle: accept on the member's own host name", shown(s.Name), b)
			case a.URI.Scheme != b.Scheme || diff == "" || l.cfg.Gateway.PortMapping:
			case l.ns.balancesApart():
				l.warnf(at, "H-3", "service %q: accept %s and balance %s differ in %s; make sure that clients can reach the accept, and confirm it with %s", shown(s.Name), a.URI, b, diff, portMapping)
			default:
				l.errorf(at, "H-3", "service %q: Accept URI: %s does not match balance URI: %s in all but hostname. Unable to launch Gateway.; they differ in %s, only the host name may differ, unless ports are mapped, as on Kubernetes: then add %s", shown(s.Name), a.URI, b, diff, portMapping)
			}
			matched = matched || a.URI.Scheme == b.Scheme
		}
		if !matched && len(s.Accepts) > 0 {
			l.unpaired(at, "service %q: balance %s has no accept with scheme %s; add one", shown(s.Name), b, b.Scheme)
		}
	}
	for _, a := range s.Accepts {
		if len(s.Balances) > 0 && slices.Contains([]string{"ws", "wss", "http", "https"}, a.URI.Scheme) &&
			!slices.ContainsFunc(s.Balances, func(b URI) bool { return b.Scheme == a.URI.Scheme }) {
			l.unpaired(a.Pos, "service %q: accept %s has no balance with scheme %s; add one, or move the accept to a service of its own", shown(s.Name), a.URI, a.URI.Scheme)
		}
	}
}

// portMapping is the remedy where accept and balance URIs differ on purpose.
const portMapping = `<kz:gateway xmlns:kz="` + KZNamespace + `"><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>`

// unpaired is H-4: an accept or a balance without a counterpart of its scheme.
func (l *loader) unpaired(at Pos, format string, args ...any) {
	switch {
	case l.unsure || l.cfg.Gateway.PortMapping:
	case l.ns.balancesApart():
		l.warnf(at, "H-4", format, args...)
	default:
		l.errorf(at, "H-4", format, args...)
	}
}

// difference names what but the host tells two URIs apart.
func difference(a, b URI) string {
	switch {
	case a.Port != b.Port && a.Path != b.Path:
		return "port and path"
	case a.Port != b.Port:
		return "port"
	case a.Path != b.Path:
		return "path"
	}
	return ""
}

// checkSame warns when two services share a balance URI but not their ways.
func (l *loader) checkSame(s, before *Service, u URI, at Pos) {
	if before == nil || before == s {
		return
	}
	if what := unlike(before, s); what != "" {
		l.warnf(at, "H-10", "services %q and %q both balance %s but differ in %s; clients may get either service: make them equal", shown(before.Name), shown(s.Name), u, what)
	}
}

func unlike(a, b *Service) string {
	switch {
	case a.Type != b.Type:
		return "type"
	case a.Protected != b.Protected || a.RealmName != b.RealmName || !slices.Equal(a.RequireRoles, b.RequireRoles):
		return "realm or roles"
	case !reflect.DeepEqual(a.ForwardAuth, b.ForwardAuth):
		return "forward authentication"
	case !reflect.DeepEqual(a.Properties, b.Properties):
		return "properties"
	}
	return ""
}

// checkBalancers warns of a URI that several balancers accept. On one socket
// this is B-1.
func (l *loader) checkBalancers() {
	first := make(map[URI]*Service)
	for s, a := range l.cfg.Accepts {
		if s.Type != "balancer" {
			continue
		}
		if other := first[a.URI]; other != nil && other != s {
			l.warnf(a.Pos, "H-10", "balancers %q and %q both accept %s; keep one, with both binds", shown(other.Name), shown(s.Name), a.URI)
		}
		first[a.URI] = s
	}
}
