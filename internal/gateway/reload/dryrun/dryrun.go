package dryrun

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/wsproto"
)

// Reload predicts which clients a configuration reload from g to next would close, or why it would fail. m checks the
// sessions against the rules of next. No session is changed.
func Reload(ctx context.Context, g, next *Generation, m *reload.Migration) (*api.Forecast, error) {
	m.Prepare(nil)
	plan := next.Plan()
	plan.Blocked = next.BlockedAddresses()
	if err := cmp.Or(g.CheckCertificates(plan), g.CheckAddresses(plan)); err != nil {
		return nil, err
	}
	return compare(ctx, g, plan, api.InPlace, m)
}

// Upgrade reports which clients of g an upgrade to next would close.
func Upgrade(ctx context.Context, g *Generation, next *Plan) (*api.Forecast, error) {
	f, err := compare(ctx, g, next, api.Exec, nil)
	f.Warnings = append(f.Warnings, next.Warnings()...)
	return f, err
}

// compare lists the services and addresses that next adds and removes, and counts the sessions that it would close.
func compare(ctx context.Context, g *Generation, next *Plan, method api.ReloadMethod, m *reload.Migration) (*api.Forecast, error) {
	now := g.Plan()
	f := &api.Forecast{Version: next.Release, Method: method, Opened: report.Without(next.Addresses, now.Addresses), Warnings: DrainWarnings(g, next)}
	_, f.Abandoned = Removals(now, next)
	number := make(map[string]int) // This maps a service's name to its index in f.Services.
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
	counts, err := countSessions(ctx, g, next, now.Realms, m)
	for _, o := range slices.SortedFunc(maps.Keys(counts), func(a, b sessionGroup) int { return strings.Compare(a.why.Reason, b.why.Reason) }) {
		count(&f.Services[number[o.service]], o.why, counts[o])
	}
	return f, err
}

// A sessionGroup is the key by which sessions are counted: their service, and why they would be closed. The cause is
// zero for sessions that stay.
type sessionGroup struct {
	service string
	why     reload.Cause
}

// A routeChange describes what the next configuration changes for the sessions of one route.
type routeChange struct {
	service  *reload.Service
	next     *ServicePlan // next is nil if the service is removed.
	change   *reload.RuleChange
	networks clientlimit.Networks // networks has the client networks that next allows and denies.
	from     *reload.RetiredRoute
}

// RouteChanges says for each running route what the next configuration changes about it.
type RouteChanges map[*session.Route]*routeChange

// CheckReplay predicts whether the new configuration will reject the HTTP request c, which the new process handles
// again from the start after a binary upgrade. It returns the cause if the rejection is certain, and otherwise nil.
func (all RouteChanges) CheckReplay(w *front.Worker, c session.Session) *reload.Cause {
	return all[w.RouteOf(c).Latest()].checkReplay(w.Worker, c)
}

// CompareRoutes compares each route of g with its replacement in next. realms are the login realms of g.
func CompareRoutes(g *Generation, next *Plan, realms map[string]*wire.Realm) RouteChanges {
	changes, retired := make(RouteChanges), reload.RetiredRoutes(g.Services.DescribeRoutes(), realms)
	successors := next.successors()
	for _, s := range g.Services.All() {
		for _, r := range s.Routes {
			at := cmp.Or(successors[[2]string{s.Config.Name, r.Accept}], successors[[2]string{"", r.Accept}])
			p := &routeChange{service: s, from: retired[len(changes)], next: at.service}
			if to := p.next; to != nil && len(to.Rules) == len(to.Accepts) {
				p.change = reload.CompareRules(g.Services.RulesOf(r), to.Rules[at.index], realms, next.Realms)
			}
			if p.next != nil {
				p.networks = clientlimit.NewNetworks(p.next.Allow, p.next.Deny)
			}
			changes[&r.Route] = p
		}
	}
	return changes
}

// countSessions counts the sessions that would stay or be closed, without blocking any loop. m is nil for an upgrade.
func countSessions(ctx context.Context, g *Generation, next *Plan, realms map[string]*wire.Realm, m *reload.Migration) (map[sessionGroup]int, error) {
	changes, all := CompareRoutes(g, next, realms), make(map[sessionGroup]int)
	loops := make([]struct {
		counts map[sessionGroup]int
		cuts   map[string]*tunnels.Cut
	}, len(g.Workers))
	err := session.WalkAll(ctx, g.Workers, func(w *session.Worker, c session.Session) bool {
		l, p := &loops[w.Index], changes[c.Route().Latest()]
		if about, alive := w.About(c); p == nil || !alive || about.Closing {
			return true
		}
		if l.counts == nil {
			l.counts, l.cuts = make(map[sessionGroup]int), g.Tunnels.Cuts(g.Listeners.Engine.Loop(w.Index), next.Meetings)
		}
		if m != nil {
			l.counts[p.group(m.Check(w, c, p.from))]++
		} else {
			l.counts[p.group(p.checkUpgrade(w, c, l.cuts, next.SnapshotVersion()))]++
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	for _, l := range loops {
		for o, n := range l.counts {
			all[o] += n
		}
	}
	return all, nil
}

func (p *routeChange) group(why *reload.Cause) sessionGroup {
	if why == nil {
		return sessionGroup{service: p.service.Config.Name}
	}
	return sessionGroup{p.service.Config.Name, *why}
}

// checkAddress returns a cause if the next configuration denies the client's address, and otherwise nil.
func (p *routeChange) checkAddress(client netip.AddrPort) *reload.Cause {
	if p.networks.Denies(client.Addr()) == clientlimit.None {
		return nil
	}
	return &reload.AddressDenied
}

// checkUpgrade returns why an upgrade would close c, or nil. It runs on the loop of w.
func (p *routeChange) checkUpgrade(w *session.Worker, c session.Session, cuts map[string]*tunnels.Cut, version byte) *reload.Cause {
	var pipes []string
	about, why := reload.SnapshotSession(w, c, &accept.Passage{Version: version, Tunnelled: func(pipe string) { pipes = append(pipes, pipe) }})
	switch {
	case about == nil:
		return cmp.Or(why, p.checkReplay(w, c))
	case p.next == nil:
		return &reload.ServiceRemoved
	}
	sameType := p.next.Type == p.service.Config.Type
	for _, pipe := range pipes {
		cut := cuts[pipe]
		if cut == nil || cut.Clients <= 0 {
			continue
		}
		if !cut.Outer || sameType { // A service of another type does not need the tunnel to the old backend.
			cut.Clients--
			why = &reload.Cause{Code: wsproto.CodeServiceRestart, Reason: cut.Reason}
		}
	}
	switch {
	case why != nil:
		return why
	case !p.next.Continues && !sameType:
		return &reload.ServiceTypeChanged
	}
	return cmp.Or(p.change.CheckSession(about), p.checkAddress(c.RemoteAddr()))
}

// checkReplay returns why the new process will certainly reject the HTTP request c when it handles it again after a
// binary upgrade, or nil. p may be nil.
func (p *routeChange) checkReplay(w *session.Worker, c session.Session) *reload.Cause {
	if about, alive := w.About(c); p == nil || !alive || about.Closing {
		return nil
	}
	if p.next == nil {
		return &reload.ServiceRemoved
	}
	why := cmp.Or(p.checkAddress(c.RemoteAddr()), p.change.CheckRequest(w.UserOf(c), session.OriginOf(c)))
	if why == nil || why.Code != wsproto.CodePolicyViolation { // The request may carry the credentials that are needed now.
		return nil
	}
	return why
}

// count adds n sessions to f: as closed for the cause why, or as kept if why is zero.
func count(f *api.ServiceForecast, why reload.Cause, n int) {
	if why == (reload.Cause{}) {
		f.Kept += n
		return
	}
	i := slices.IndexFunc(f.Closed, func(l api.Farewell) bool { return l.Reason == why.Reason })
	if i < 0 {
		i = len(f.Closed)
		f.Closed = append(f.Closed, api.Farewell{Code: int(why.Code), Reason: why.Reason})
	}
	f.Closed[i].Count += n
}
