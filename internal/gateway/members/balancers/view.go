package balancers

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// standings are what operators call them.
var standings = map[balance.Standing]string{
	balance.Active: "active", balance.Failing: "suspect", balance.Unreached: "suspect",
	balance.Suspect: "suspect", balance.Unlinked: "ejected", balance.MemberFull: "full",
	balance.MemberDraining: "draining", balance.MemberClosed: "down", balance.Disabled: "disabled",
}

// Balancers implements [admin.Balancer].
func (l *Balancers) Balancers() []api.BalancerURI {
	uris, prospects := l.Table.Survey()
	list := make([]api.BalancerURI, 0, len(uris))
	own := make(map[string]bool)
	for _, b := range l.list {
		own[b.uri] = true
		list = append(list, api.BalancerURI{URI: b.uri, Policy: conf.Word(b.conf.Policy), Affinity: conf.Word(b.conf.Affinity)})
	}
	for _, uri := range uris {
		if !own[uri] {
			list = append(list, api.BalancerURI{URI: uri}) // a balancer of other members only
		}
	}
	refused := l.Refused()
	slices.SortFunc(list, func(a, b api.BalancerURI) int { return cmp.Compare(a.URI, b.URI) })
	for i := range list {
		list[i].Targets, list[i].Reason = []api.Target{}, l.unstarted(list[i].URI)
		for _, p := range prospects[list[i].URI] {
			t := target(&p)
			if p.Member == l.Member && t.Reason == "" {
				t.Reason = l.ailing(p.URI)
			}
			list[i].Targets = append(list[i].Targets, t)
		}
		list[i].Targets = append(list[i].Targets, refused[list[i].URI]...)
	}
	return list
}

// ailing says that the service of this member behind a target does not do well; "" if it does.
func (l *Balancers) ailing(uri string) string {
	r := l.RouteOf[uri]
	if r == nil {
		return ""
	}
	health := l.Health(r)
	if health == "" {
		return ""
	}
	return fmt.Sprintf("service %s is %s there: see 'kzfast services'", r.Name, health)
}

// unstarted says why the service behind a balancer URI does not run here, if it is of a kind
// that never does.
func (l *Balancers) unstarted(uri string) string {
	u, _ := conf.ParsePattern(uri) // one that is invalid has no services
	for _, s := range l.Config.BalancedBy(u) {
		if s.Tolerated != "" {
			return fmt.Sprintf("service %s of type %s is not started: %s", s.Name, s.Type, s.Tolerated)
		}
	}
	return ""
}

func target(p *balance.Prospect) api.Target {
	t := api.Target{
		URI: p.URI, Member: p.Member, State: standings[p.Standing], Secure: p.Secure, Sessions: p.Conns,
		Reason: p.Reason(), Success: p.Outcomes.SuccessRate(),
	}
	if t.Reason == "" {
		t.Reason = p.Outcomes.Reason() // of an ill member that is not avoided
	}
	if p.Hidden && p.Standing <= balance.Unlinked {
		t.State, t.Reason = "hidden", "its member has another target with the balancer's port and path"
	}
	for _, n := range p.Sent {
		t.Sent += n
	}
	return t
}
