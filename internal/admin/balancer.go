package admin

import (
	"net/http"
	"net/netip"
	"slices"
	"strconv"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// balancers has the endpoints for balancers.
type balancers struct{ *others }

// targets is the balancer map as this member sees it, with the clients that all members
// have sent to each target.
func (s balancers) targets(r *http.Request) (any, error) {
	known := s.knownTargets()
	l, err := gather(s.others, r, func(*http.Request) ([]api.BalancerURI, error) { return s.o.Balancer.Balancers(), nil })
	var all []api.BalancerURI
	for _, b := range l.Items {
		b.Targets = slices.Clone(b.Targets)
		for i := range b.Targets {
			if t := &b.Targets[i]; known != nil && !known[[3]string{b.URI, t.URI, t.Member}] {
				t.State, t.Reason = "refused", "it is advertised by a member without the cluster key, and this member refuses it"
			}
		}
		i := slices.IndexFunc(all, func(known api.BalancerURI) bool { return known.URI == b.URI })
		if i < 0 {
			all = append(all, b)
			continue
		}
		for _, t := range b.Targets {
			k := slices.IndexFunc(all[i].Targets, func(known api.Target) bool { return known.URI == t.URI && known.Member == t.Member })
			if k >= 0 {
				known := &all[i].Targets[k]
				known.Sent += t.Sent
				if known.Reason == "" { // how a service does, its own member knows
					known.Reason = t.Reason
				}
			} else {
				all[i].Targets = append(all[i].Targets, t)
			}
		}
	}
	l.Items = append([]api.BalancerURI{}, all...)
	return l, err
}

// knownTargets are those that this member knows, by balancer URI, URI and member. nil: whatever
// others tell is true, as they have proved a key of the cluster.
func (s balancers) knownTargets() map[[3]string]bool {
	if len(s.o.Keys) > 0 {
		return nil
	}
	known := make(map[[3]string]bool)
	for _, b := range s.o.Balancer.Balancers() {
		for _, t := range b.Targets {
			known[[3]string{b.URI, t.URI, t.Member}] = true
		}
	}
	return known
}

// explain says where a client would be sent by the member that is asked.
func (s balancers) explain(r *http.Request) (any, error) {
	q := api.Question{Balancer: r.FormValue("balancer"), Cookie: r.FormValue("cookie"), Kind: r.FormValue("kind")}
	var err error
	if client := r.FormValue("client"); client != "" {
		if q.Client, err = netip.ParseAddr(client); err != nil {
			return nil, &api.Problem{Status: http.StatusBadRequest, Title: "client must be an IP address, such as 10.1.2.3"}
		}
	}
	if secure := r.FormValue("secure"); secure != "" {
		if q.Secure, err = strconv.ParseBool(secure); err != nil {
			return nil, &api.Problem{Status: http.StatusBadRequest, Title: "secure must be true or false"}
		}
	}
	self, others, err := s.scope(r, "self")
	if err != nil {
		return nil, err
	}
	if self {
		return s.o.Balancer.Explain(q)
	}
	a := ask[api.Choice](r.Context(), s.others, others, asked(r, nil))[0]
	return a.value, a.problem()
}
