package accept

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
)

// NewPolicy returns the origin policy of the accept a, which says what web pages may use it.
func NewPolicy(c *conf.Service, a *conf.Accept) *origin.Policy {
	p := &origin.Policy{Accept: canonicalOrigin(a.URI), AnyHost: a.URI.Anywhere(), Open: (passesRequestsOn(c) || c.FixedResponse != nil) && len(c.CrossSite) == 0}
	for _, b := range c.Balances {
		p.Balance = append(p.Balance, canonicalOrigin(b))
	}
	for _, x := range c.CrossSite {
		p.Constraints = append(p.Constraints, origin.Constraint{
			Origin: x.Origin, Methods: x.Methods, Headers: x.Headers,
			MaxAge: int64(x.MaxAge / time.Second), HasMaxAge: x.HasAge,
		})
	}
	return p
}

// UncheckedPages returns a function that reports whether a request for c comes from a foreign page that c admits only
// because it admits every origin.
func UncheckedPages(c *conf.Service) func(*session.Request) bool {
	var policies []*origin.Policy
	if slices.ContainsFunc(c.CrossSite, func(x conf.CrossSite) bool { return x.Origin == "*" }) {
		for _, a := range c.Accepts {
			policies = append(policies, NewPolicy(c, a))
		}
	}
	return func(r *session.Request) bool {
		isOwn := func(p *origin.Policy) bool {
			return !p.Foreign(&origin.Request{Origin: r.Origin, Host: r.Host, Secure: r.Secure})
		}
		return len(policies) > 0 && !slices.ContainsFunc(policies, isOwn)
	}
}

// passesRequestsOn reports whether the requests of c go on to another server that can check their origins: a backend,
// or the target of a redirect that keeps the path.
func passesRequestsOn(c *conf.Service) bool {
	return c.Type == "http.proxy" || c.Redirect != nil && c.Redirect.KeepPath
}

// canonicalOrigin returns the origin of u in the form that policies store.
func canonicalOrigin(u conf.URI) string {
	h := u.HTTP()
	return h.Scheme + "://" + h.Authority()
}

// policyFiles holds the access policy files of one port (protocol.md §1.2). It is immutable once built.
type policyFiles struct {
	files map[string]resolve.AccessPolicy[*front.Route] // by authority
}

func newPolicyFiles() policyFiles {
	return policyFiles{make(map[string]resolve.AccessPolicy[*front.Route])}
}

// add puts the path of an accept URI into the file of its authority.
func (p *policyFiles) add(u conf.URI, r *front.Route, secure bool) {
	if len(r.Origins.Constraints) == 0 || r.NoConventions {
		return
	}
	for _, name := range slices.Concat(namesOf(u, secure)) {
		p.files[name] = resolve.AccessPolicy[*front.Route]{Routes: append(p.files[name].Routes, r)}
	}
}

// render generates the contents of the files. Call it after all accepts have been added.
func (p *policyFiles) render() {
	for name, file := range p.files {
		p.files[name] = resolve.NewAccessPolicy(file.Routes)
	}
}
