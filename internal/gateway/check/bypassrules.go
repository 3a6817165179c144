package check

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// A requirement is one condition that a client must meet. Requirements compare with ==.
type requirement struct {
	name  string // name describes the requirement in messages.
	value string
}

// These constants describe the kinds of access requirement in warnings.
const (
	login        = "the login"
	role         = "the required role"
	certificate  = "the client certificate"
	networkRules = "the network rules"
)

// refusal is the access requirement that no client can meet. It represents an accept that rejects every request.
var refusal = requirement{name: "the refusal"}

// rules say who may use an accept.
type rules struct {
	required []requirement
	// deniesSome is set if the accept has a deny list. A deny list does not count as a requirement, because the accept
	// is still public.
	deniesSome bool
}

func rulesOf(s *conf.Service, a *conf.Accept) (r rules) {
	if s.Protected {
		r.required = append(r.required, requirement{login, s.RealmName})
		for _, name := range s.RequireRoles {
			r.required = append(r.required, requirement{role, name})
		}
	}
	if s.ForwardAuth.IsOn() {
		r.required = append(r.required, requirement{login, s.ForwardAuth.Server.String()})
	}
	if a.TLS && s.AcceptOptions.TLS.RequiresCertificate() {
		r.required = append(r.required, requirement{name: certificate})
	}
	clients := &s.AcceptOptions.Clients
	switch {
	case len(clients.Allow) > 0 && !hasEveryAddress(clients.Allow):
		r.required = append(r.required, requirement{networkRules, fmt.Sprint(slices.SortedFunc(slices.Values(clients.Allow), netip.Prefix.Compare))})
	case len(clients.Allow) == 0 && hasEveryAddress(clients.Deny):
		r.required = append(r.required, refusal)
	default:
		r.deniesSome = len(clients.Deny) > 0
	}
	return r
}

// hasEveryAddress reports whether a list has all of IPv4 or all of IPv6.
func hasEveryAddress(networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Bits() == 0 })
}

// with returns r with one more requirement.
func (r rules) with(q requirement) rules {
	r.required = append(slices.Clip(r.required), q)
	return r
}

func (r rules) admitsNobody() bool { return slices.Contains(r.required, refusal) }

// strength ranks the rules by strictness. [rules.lacks] can find a missing rule only in rules of a higher rank.
func (r rules) strength() int {
	if r.deniesSome {
		return 2*len(r.required) + 1
	}
	return 2 * len(r.required)
}

// lacks returns the name of an access rule that other has and r does not. It returns "" if r has all of them, or if r
// has a requirement that other lacks, since the difference is then taken to be deliberate.
func (r rules) lacks(other rules) string {
	if slices.ContainsFunc(r.required, func(q requirement) bool { return !slices.Contains(other.required, q) }) {
		return ""
	}
	for _, q := range other.required {
		if !slices.Contains(r.required, q) {
			return q.name
		}
	}
	if other.deniesSome && !r.deniesSome {
		return networkRules
	}
	return ""
}
