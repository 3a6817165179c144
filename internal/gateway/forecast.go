package gateway

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/reload/formats"

	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/setup/check"
	"github.com/kzfast/kzfast/internal/tunnels"
	"github.com/kzfast/kzfast/wsproto"
)

// A ServiceOutlook is a service of an [Outlook].
type ServiceOutlook struct {
	Name, Type string
	Accepts    []string     // where it continues conversations
	Rules      []*keptRules // of each
	Continues  bool         // it can

	Allow, Deny []netip.Prefix // networks of its clients
}

// Outlook describes g, which has not been started.
func (g *Gateway) Outlook() *Outlook {
	o := &Outlook{Release: g.given.Version, Config: g.cfg.Files(), Realms: realmsOf(g.cfg), Reads: formats.State.Reads}
	for _, s := range g.services.list {
		about := ServiceOutlook{Name: s.conf.Name, Type: s.conf.Type}
		about.Allow, about.Deny = s.conf.AcceptOptions.Clients.Allow, s.conf.AcceptOptions.Clients.Deny
		_, about.Continues = s.ws.(session.Continuer)
		for _, r := range s.routes {
			about.Accepts, about.Rules = append(about.Accepts, r.Accept), append(about.Rules, g.services.rulesOf(r))
		}
		o.Services = append(o.Services, about)
	}
	o.Addresses, o.Meetings = g.listeners.Planned(), g.tunnels.Outlook()
	o.migration = g.migration
	o.Invalid = make(map[string]string)
	for _, a := range check.TLSAccepts(g.cfg) {
		if err := g.stores.Keys.Fault(a.URI.Host); err != nil && g.stores.Keys.Covers(a.URI.Host) {
			o.Invalid[a.URI.Host] = err.Error()
		}
	}
	return o
}

// CutOff says whose clients would not get in any more at the gateway of next, because its certificate is not valid: this one
// still has the one before.
func (g *Gateway) CutOff(next *Outlook) error {
	for host, why := range next.Invalid {
		if g.stores.Keys != nil && g.stores.Keys.Fault(host) == nil {
			return fmt.Errorf("%s; clients get the previous certificate, which a new process would not have; install a valid certificate", why)
		}
	}
	return nil
}

// An acceptOutlook is one accept of a service.
type acceptOutlook struct {
	service *ServiceOutlook
	index   int
}

// successors returns what would go on with the conversations of an accept, by service name and accept URI. The name ""
// stands for any other service.
func (o *Outlook) successors() map[[2]string]acceptOutlook {
	next := make(map[[2]string]acceptOutlook)
	for i := range o.Services {
		s := &o.Services[i]
		for j, uri := range slices.Backward(s.Accepts) {
			next[[2]string{s.Name, uri}], next[[2]string{"", uri}] = acceptOutlook{s, j}, acceptOutlook{s, j}
		}
	}
	return next
}

// Forecast reports which clients an upgrade to a gateway with this outlook would close.
func (g *Gateway) Forecast(ctx context.Context, next *Outlook) (*api.Forecast, error) {
	f, err := forecastReload(ctx, g, next, api.Exec)
	f.Warnings = next.Warnings()
	return f, err
}

func forecastReload(ctx context.Context, g *Gateway, next *Outlook, method api.ReloadMethod) (*api.Forecast, error) {
	now := g.Outlook()
	f := &api.Forecast{Version: next.Release, Method: method, Opened: report.Without(next.Addresses, now.Addresses), Abandoned: report.Without(now.Addresses, next.Addresses)}
	number := make(map[string]int) // of services, by name
	before, after := now.names(), next.names()
	for _, s := range now.Services {
		about := api.ServiceForecast{Name: s.Name, Type: s.Type}
		if !after[s.Name] {
			about.Change = "removed"
		}
		number[s.Name] = len(f.Services)
		f.Services = append(f.Services, about)
	}
	for _, s := range next.Services {
		if !before[s.Name] {
			f.Services = append(f.Services, api.ServiceForecast{Name: s.Name, Type: s.Type, Change: "new"})
		}
	}
	outcomes, err := predict(ctx, g, next, now.Realms, method)
	for _, o := range slices.SortedFunc(maps.Keys(outcomes), func(a, b outcome) int { return strings.Compare(a.why.reason, b.why.reason) }) {
		count(&f.Services[number[o.service]], o.why, outcomes[o])
	}
	return f, err
}

// An outcome is what a reload does to a conversation of a service. The zero closeCause stands for nothing.
type outcome struct {
	service string
	why     closeCause
}

// A prospect is what the conversations of a route have before them.
type prospect struct {
	service   *service
	next      *ServiceOutlook // nil if the service is removed
	review    *review
	networks  clientlimit.Networks // of next
	from      *retiredRoute
	migration *migration // of the next generation; nil for an upgrade
}

// prospectsOf returns the prospect of each route of g, whose realms are given.
func prospectsOf(g *Gateway, next *Outlook, realms map[string]*keptRealm) map[*session.Route]*prospect {
	prospects, retired := make(map[*session.Route]*prospect), retiredRoutes(g.services.describeRoutes(), realms)
	successors := next.successors()
	for _, s := range g.services.list {
		for _, r := range s.routes {
			at := cmp.Or(successors[[2]string{s.conf.Name, r.Accept}], successors[[2]string{"", r.Accept}])
			p := &prospect{service: s, from: retired[len(prospects)], migration: next.migration, next: at.service}
			if to := p.next; to != nil && len(to.Rules) == len(to.Accepts) {
				p.review = newReview(g.services.rulesOf(r), to.Rules[at.index], realms, next.Realms)
			}
			if p.next != nil {
				p.networks = clientlimit.NewNetworks(p.next.Allow, p.next.Deny)
			}
			prospects[&r.Route] = p
		}
	}
	return prospects
}

// predict counts the outcomes of all conversations and requests, without holding up any loop.
func predict(ctx context.Context, g *Gateway, next *Outlook, realms map[string]*keptRealm, method api.ReloadMethod) (map[outcome]int, error) {
	prospects, all := prospectsOf(g, next, realms), make(map[outcome]int)
	loops := make([]struct {
		outcomes map[outcome]int
		cuts     map[string]*tunnels.Cut
	}, len(g.traffic.Sessions))
	err := session.WalkAll(ctx, g.traffic.Sessions, func(w *session.Worker, c session.Session) bool {
		l, p := &loops[w.Index], prospects[c.Route().Latest()]
		if about, alive := w.About(c); p == nil || !alive || about.Closing {
			return true
		}
		if l.outcomes == nil {
			l.outcomes, l.cuts = make(map[outcome]int), g.tunnels.Cuts(g.listeners.Engine.Loop(w.Index), next.Meetings)
		}
		if method == api.InPlace {
			l.outcomes[p.outcome(p.inPlace(w, c))]++
		} else {
			l.outcomes[p.outcome(p.inUpgrade(w, c, l.cuts, next.stateFormat()))]++
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	for _, l := range loops {
		for o, n := range l.outcomes {
			all[o] += n
		}
	}
	return all, nil
}

func (p *prospect) outcome(why *closeCause) outcome {
	if why == nil {
		return outcome{service: p.service.conf.Name}
	}
	return outcome{p.service.conf.Name, *why}
}

// ofAddress returns nil unless the next service denies the network of client.
func (p *prospect) ofAddress(client netip.AddrPort) *closeCause {
	if p.networks.Denies(client.Addr()) == clientlimit.None {
		return nil
	}
	return &addressDenied
}

// inPlace returns why a reload within the process would end a conversation, or nil. It runs on the conversation's loop.
func (p *prospect) inPlace(w *session.Worker, c session.Session) *closeCause {
	_, why := p.migration.judge(w, c, p.migration.successorOfRetired(p.from))
	return why
}

// inUpgrade is inPlace for a new process.
func (p *prospect) inUpgrade(w *session.Worker, c session.Session, cuts map[string]*tunnels.Cut, version byte) *closeCause {
	var pipes []string
	about, why := snapshot(w, c, &accept.Passage{Version: version, Tunnelled: func(pipe string) { pipes = append(pipes, pipe) }})
	switch {
	case about == nil:
		return cmp.Or(why, p.ofReplayed(w, c))
	case p.next == nil:
		return &serviceGone
	}
	sameType := p.next.Type == p.service.conf.Type
	for _, pipe := range pipes {
		if cut := cuts[pipe]; cut != nil && cut.Clients > 0 && (!cut.Outer || sameType) { // another type needs no backend
			cut.Clients--
			why = &closeCause{wsproto.CodeServiceRestart, cut.Reason}
		}
	}
	switch {
	case why != nil:
		return why
	case !p.next.Continues && !sameType:
		return &otherType
	}
	return cmp.Or(p.review.of(about), p.ofAddress(c.RemoteAddr()))
}

// ofReplayed returns why a new process will refuse a request that it serves from its beginning, or nil unless that is
// certain. p may be nil.
func (p *prospect) ofReplayed(w *session.Worker, c session.Session) *closeCause {
	if about, alive := w.About(c); p == nil || !alive || about.Closing {
		return nil
	}
	if p.next == nil {
		return &serviceGone
	}
	why := cmp.Or(p.ofAddress(c.RemoteAddr()), p.review.ofRequest(w.UserOf(c), session.OriginOf(c)))
	if why == nil || why.code != wsproto.CodePolicyViolation { // the request may have the login that is needed now
		return nil
	}
	return why
}

// count adds n conversations to f, which end for why, or go on if that is zero.
func count(f *api.ServiceForecast, why closeCause, n int) {
	if why == (closeCause{}) {
		f.Kept += n
		return
	}
	i := slices.IndexFunc(f.Closed, func(l api.Farewell) bool { return l.Reason == why.reason })
	if i < 0 {
		i = len(f.Closed)
		f.Closed = append(f.Closed, api.Farewell{Code: int(why.code), Reason: why.reason})
	}
	f.Closed[i].Count += n
}

func (o *Outlook) names() map[string]bool {
	names := make(map[string]bool)
	for _, s := range o.Services {
		names[s.Name] = true
	}
	return names
}

// serviceRemoved is why conversations end whose service is not in the configuration any more.
const serviceRemoved = "service removed"
