package gateway

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/gateway/nethttp"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/setup/check"
	"github.com/kzfast/kzfast/internal/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// A ServiceOutlook is a service of an [Outlook].
type ServiceOutlook struct {
	Name, Type string
	Accepts    []string     // where it continues conversations
	Rules      []*keptRules // of each
	Continues  bool         // it can
}

// Outlook describes g, which has not been started.
func (g *Gateway) Outlook() *Outlook {
	o := &Outlook{Release: g.given.Version, Config: g.cfg.Files(), Realms: realmsOf(g.cfg)}
	for _, s := range g.services.list {
		about := ServiceOutlook{Name: s.conf.Name, Type: s.conf.Type}
		_, about.Continues = s.ws.(session.Continuer)
		for _, r := range s.routes {
			about.Accepts, about.Rules = append(about.Accepts, r.Accept), append(about.Rules, g.services.rulesOf(r))
		}
		o.Services = append(o.Services, about)
	}
	o.Addresses, o.Meetings = g.listeners.Planned(), g.tunnels.Outlook()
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
			return fmt.Errorf("%s, and clients get the one before, which a new process would not have; put a valid one into its place", why)
		}
	}
	return nil
}

// successor is the service that would go on with the conversations of an accept, nil if there is none.
func (o *Outlook) successor(service, accept string) (next *ServiceOutlook) {
	for i := range o.Services {
		if s := &o.Services[i]; slices.Contains(s.Accepts, accept) {
			if next = s; s.Name == service {
				break
			}
		}
	}
	return next
}

// Foresee tells what happens to whom if g hands over to a gateway with this outlook.
func (g *Gateway) Foresee(ctx context.Context, next *Outlook) (*api.Forecast, error) {
	now := g.Outlook()
	f := &api.Forecast{Version: next.Release, Opened: report.Without(next.Addresses, now.Addresses), Abandoned: report.Without(now.Addresses, next.Addresses)}
	number := make(map[string]int) // of services, by name
	for _, s := range now.Services {
		about := api.ServiceForecast{Name: s.Name, Type: s.Type}
		if !next.has(s.Name) {
			about.Change = "removed"
		}
		number[s.Name] = len(f.Services)
		f.Services = append(f.Services, about)
	}
	for _, s := range next.Services {
		if !now.has(s.Name) {
			f.Services = append(f.Services, api.ServiceForecast{Name: s.Name, Type: s.Type, Change: "new"})
		}
	}
	reviews := make(map[*session.Route]*review)
	for _, s := range g.services.list {
		for _, r := range s.routes {
			if to := next.successor(s.conf.Name, r.Accept); to != nil && len(to.Rules) == len(to.Accepts) {
				reviews[&r.Route] = newReview(g.services.rulesOf(r), to.Rules[slices.Index(to.Accepts, r.Accept)], now.Realms, next.Realms)
			}
		}
	}
	slow := findSlowRequests(ctx, g)
	g.pages.Requests.Each(func(q *nethttp.Request) {
		if s := g.traffic.ServiceOf[q.About().Route]; s != nil {
			count(&f.Services[number[s.Name]], slow.spare(q.ID, &requestCut))
		}
	})
	for _, w := range g.traffic.Sessions {
		if err := session.On(ctx, w, func() {
			cuts := g.tunnels.Cuts(g.listeners.Engine.Loop(w.Index), next.Meetings)
			for c := range w.All() {
				r := w.RouteOf(c)
				about, alive := w.About(c)
				if s := g.traffic.ServiceOf[r]; s != nil && alive && !about.Closing {
					service := &f.Services[number[s.Name]]
					count(service, slow.spare(about.ID, foresee(service, w, c, next.successor(s.Name, r.Accept), reviews[r], cuts)))
				}
			}
		}); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// slowRequests is a set of session ids.
type slowRequests map[uint32]bool

// findSlowRequests returns the requests that a reload would wait for now, once it would have stopped waiting.
func findSlowRequests(ctx context.Context, g *Gateway) slowRequests {
	deadline, slow := time.Now().Add(accept.HandoverGrace), make(slowRequests)
	lists := findDoomed(ctx, g.traffic.Sessions, true)
	for _, d := range slices.Concat(lists...) {
		slow[d.id] = true
	}
	g.pages.Requests.Each(func(q *nethttp.Request) { slow[q.ID] = true })
	if len(slow) > 0 {
		tasks.Pause(ctx, time.Until(deadline))
	}
	return slow
}

// spare returns why, or nil for a request that has come later: a reload would have held it for the new process.
func (s slowRequests) spare(id uint32, why *farewell) *farewell {
	if why == &requestCut && !s[id] {
		return nil
	}
	return why
}

// foresee returns why a reload would end a conversation, or nil. It runs on the conversation's loop.
func foresee(f *api.ServiceForecast, w *session.Worker, c session.Conversation, next *ServiceOutlook, rules *review, cuts map[string]*tunnels.Cut) *farewell {
	var pipes []string
	about, why := snapshot(w, c, &accept.Passage{Tunnelled: func(pipe string) { pipes = append(pipes, pipe) }})
	switch {
	case about == nil:
		return why
	case next == nil:
		return &serviceGone
	}
	for _, pipe := range pipes {
		if cut := cuts[pipe]; cut != nil && cut.Clients > 0 && (!cut.Outer || next.Type == f.Type) { // another type needs no back end
			cut.Clients--
			why = &farewell{wsproto.CodeServiceRestart, cut.Reason}
		}
	}
	switch {
	case why != nil:
		return why
	case !next.Continues && next.Type != f.Type:
		return &otherType
	}
	return rules.of(about)
}

// count adds a conversation to f: one that ends for why, or goes on if that is nil.
func count(f *api.ServiceForecast, why *farewell) {
	if why == nil {
		f.Kept++
		return
	}
	i := slices.IndexFunc(f.Closed, func(l api.Farewell) bool { return l.Reason == why.reason })
	if i < 0 {
		i = len(f.Closed)
		f.Closed = append(f.Closed, api.Farewell{Code: int(why.code), Reason: why.reason})
	}
	f.Closed[i].Count++
}

func (o *Outlook) has(service string) bool {
	return slices.ContainsFunc(o.Services, func(s ServiceOutlook) bool { return s.Name == service })
}

// serviceRemoved is why conversations end whose service is not in the configuration any more.
const serviceRemoved = "service removed"
