package accessmodel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// Owners follow from what is forwarded, and to whom. This file varies both, and has the ordinary requests that depend on them.

// These mutations leave a request ordinary: browsers, frameworks and proxies make them.
const (
	SessionParameter Mutation = "session ID behind the path"
	OwnForwardedHost Mutation = "own host in Forwarded"
	ReplacedHost     Mutation = "forwarded host that is not passed on"
)

const sessionParameter = ";jsessionid=AB"

// chooseForwarding chooses the backend of each accept, and what it does with forwarding headers.
func (c *Config) chooseForwarding(r *cost.Recipe) {
	hasTwoAddresses := r.Bool()
	for _, a := range c.Accepts {
		a.HasSecondAddress = r.Bool() && hasTwoAddresses && a.hasBackend()
		switch {
		case a.IsHTTPProxy():
			a.UseForwarded = r.Pick("", "", "inject", "ignore", "exclude")
		case a.Balancer != "":
			a.HasWildcardBalancer = r.Bool()
		}
	}
}

// sharesAddress reports whether the gateway can know that a and b have one backend.
func (a *Accept) sharesAddress(b *Accept) bool {
	return a.hasBackend() && b.hasBackend() && a.HasSecondAddress == b.HasSecondAddress
}

// isStrangerTo reports whether b is no owner of the requests of a because it has the backend's other address. That excuses only
// an accept without rules, and one whose host is merely mentioned in the request.
func (a *Accept) isStrangerTo(b *Accept, isMentioned bool) bool {
	hasRules := b.Role+b.LoginRole+b.Allow+b.Deny+b.AllowOrigin != "" || b.MaxBody > 0
	return a.hasBackend() && b.hasBackend() && !a.sharesAddress(b) && (isMentioned || !hasRules)
}

// passesForwardedHost reports whether the backend of a may get the X-Forwarded-Host of a client.
func (c *Config) passesForwardedHost(a *Accept) bool {
	return c.BehindProxy || a.IsHTTPProxy() && (a.UseForwarded == "ignore" || a.UseForwarded == "" && c.IsKaazingFile)
}

// liesOnlyBeside reports whether the path is that of the forwarder with a parameter, and belongs to accept only because that is
// above the forwarder. Such an accept is no owner, unless the site above has the forwarder's backend.
func (d delivery) liesOnlyBeside(accept *Accept, hosts []string, isWebSocket bool) bool {
	c, f := d.Config, d.forwarder
	rest, ok := strings.CutPrefix(canonical(d.arrival.Path()), f.Path)
	isAbove := func(a *Accept) bool { return strings.HasPrefix(f.Path, a.stem()+"/") }
	if !ok || f.Path != f.stem() || strings.IndexAny(rest, ";&?") != 0 || !isAbove(accept) || c.find(hosts, f.Path, Literal, isWebSocket) != f {
		return false
	}
	return !c.servesSiteAbove(f, hosts)
}

// servesSiteAbove reports whether an accept above f, at one of hosts, has the backend of f.
func (c *Config) servesSiteAbove(f *Accept, hosts []string) bool {
	return slices.ContainsFunc(c.Accepts, func(a *Accept) bool {
		isThere := slices.ContainsFunc(a.hosts(), func(host string) bool { return slices.Contains(hosts, host) })
		return isThere && strings.HasPrefix(f.Path, a.stem()+"/") && a.sharesAddress(f)
	})
}

// forwardingRequests returns the requests for each proxy that random mutations would seldom make by themselves.
func forwardingRequests(o Options, c *Config) (requests []*Request) {
	for _, a := range c.Accepts {
		if !a.IsHTTPProxy() && a.Kind != WebSocketProxy {
			continue
		}
		add := func(m Mutation, apply func(*draft)) {
			d := newDraft(o, c, a, cost.NewRecipe(nil))
			d.Host, d.Mutations = d.name+d.port, []Mutation{m}
			apply(d)
			d.finish()
			requests = append(requests, d.Request)
		}
		if a.Kind == WebSocketProxy && a.Path == a.stem() {
			add(SessionParameter, func(d *draft) { d.path += sessionParameter })
		}
		add(OwnForwardedHost, func(d *draft) { d.Header.add("Forwarded", forwardedElement(d.Host)) })
		for _, name := range []string{"admin.app.test", "tenant.app.test"} {
			m := ReplacedHost
			if c.passesForwardedHost(a) {
				m = ForwardedHost
			}
			add(m, func(d *draft) { d.claimRelay(fmt.Sprint(name, ":", c.Port)) })
		}
		for _, b := range c.Accepts {
			if a.IsHTTPProxy() && b.Host != a.Host && strings.HasPrefix(b.Path, a.Path) {
				add(ForwardedHost, func(d *draft) {
					d.path = b.stem() + leaves[0]
					d.Header.add("Forwarded", forwardedElement(d.nameAt(b.Host)))
				})
			}
		}
	}
	return requests
}

// forwardedElement has a value that ends in "host", as some names do.
func forwardedElement(host string) string { return `for=_myhost;host="` + host + `";proto=http` }

// claimRelay adds what a member without a key sends for a client of host.
func (d *draft) claimRelay(host string) {
	d.Header.add("X-Forwarded-Host", host)
	d.Header.add("Kz-Relayed-Client", "none")
}
