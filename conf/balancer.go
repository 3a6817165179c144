package conf

import (
	"strings"
	"time"
)

// BalancerProperties of type balancer. All are ours.
type BalancerProperties struct {
	Mode             string        `conf:"kz:balancer.mode"`
	Policy           string        `conf:"kz:balancer.policy"`
	Affinity         string        `conf:"kz:balancer.affinity"`
	AffinityTTL      time.Duration `conf:"kz:affinity.ttl"` // 0 a session cookie
	AffinitySameSite string        `conf:"kz:affinity.samesite"`
	AffinityDomain   string        `conf:"kz:affinity.domain"` // "" host-only cookie
	None             int           // status when no member is left: 503, 404, 400
	Location         string        `conf:"kz:balancer.location"`
	KeepQuery        bool          `conf:"kz:balancer.location.query=keep"`
	Secure           string        `conf:"kz:balancer.secure"` // TLS ended in front of us
}

var balancerType = &serviceType{
	name: "balancer", needs: "accept", takes: usual,
	properties: blockOf("balancer properties",
		word("kz:balancer.mode", "auto", "Redirect all clients, relay them, or (`auto`) redirect only clients that support it", "auto", "redirect", "relay"),
		word("kz:balancer.policy", "auto", "How a member is chosen. `auto`: at random for redirected clients, the local member for all others. `local`: always the local member, for use behind a load balancer", "auto", "random", "round-robin", "least-connections", "weighted", "local"),
		word("kz:balancer.affinity", "auto", "Session affinity to a member. `auto` uses a cookie, but relays to another member for it only if the backend is local to that member", "auto", "cookie", "none", "cookie+ip"),
		row("kz:affinity.ttl", Interval, "24 hours", "Lifetime of the affinity cookie. 0 makes it a session cookie"),
		word("kz:affinity.samesite", "none", "`SameSite` attribute of the cookie over TLS", "none", "lax", "strict"),
		row("kz:affinity.domain", Name, "", "`Domain` attribute of the cookie").unset("host-only"),
		word("kz:balancer.none", "503", "HTTP status when no member is available", "503", "404", "400"),
		word("kz:balancer.location", "auto", "Form of the `Location` header for WebSocket clients", "auto", "http", "ws", "relative"),
		word("kz:balancer.location.query", "drop", "Query string on redirects of standard WebSocket clients", "drop", "keep"),
		word("kz:balancer.secure", "auto", "Whether to treat clients as connected over TLS, as when a load balancer terminates it", "auto", "true", "false"),
	).withOthers("a balancer has no properties of KAAZING Gateway; the property has no effect").fills(BalancerProperties{}),
	check: (*loader).checkBalancer,
}

func (l *loader) checkBalancer(n *node, s *Service, p settings) {
	s.Balancer.None = p.integer("kz:balancer.none")
	s.Balancer.AffinityDomain = strings.ToLower(s.Balancer.AffinityDomain)
	if domain, _ := asciiHost(s.Balancer.AffinityDomain); domain != "" {
		s.Balancer.AffinityDomain = domain
		l.checkDomain(n, s, p, domain)
	}
}

// checkDomain holds a cookie domain against what browsers take: two labels at
// least, no address, a suffix of every accept host.
func (l *loader) checkDomain(n *node, s *Service, p settings, domain string) {
	at := p.pos("kz:affinity.domain")
	if !strings.Contains(domain, ".") || strings.HasPrefix(domain, ".") || strings.ContainsAny(domain, ":;, =/") || isAddress(domain) {
		l.errorf(at, "KZ-16", "%s: <kz:affinity.domain> %q is not a domain of at least two labels; write example.com", l.service(n), shown(domain))
		return
	}
	for _, a := range s.Accepts {
		if a.URI.Host != domain && !strings.HasSuffix(a.URI.Host, "."+domain) {
			l.errorf(at, "KZ-16", "%s: browsers refuse a cookie for domain %s from %s; use a parent domain of the host of %s", l.service(n), domain, a.URI.Host, a.URI)
		}
	}
}

func isAddress(host string) bool {
	_, ok := URI{Host: host}.Addr()
	return ok
}

var balancerSchemes = []string{"ws", "wss", "http", "https", "sse", "sse+ssl"}
