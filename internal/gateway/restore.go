package gateway

import (
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/filecaps"
	"github.com/kzfast/kzfast/internal/util/missing"
)

// restoreConnections continues what the old process has done, and waits until every loop does.
func (g *Gateway) restoreConnections() {
	s := g.before
	if s == nil {
		return
	}
	routes, unknownFiles := g.services.successors(s.state), s.unknownFiles()
	g.migration.prepare(s.Realms)
	g.given.Commit()
	g.committed = true
	inherit.Close(unknownFiles...)
	session.ReserveIDs(s.LastID)
	g.listeners.Inherit(s.Datagrams)
	loops := make([]restoredLoop, len(s.loops))
	each := func(fn func(*engine.Loop, *restoredLoop)) func(*engine.Loop) {
		return func(l *engine.Loop) {
			for i := l.Index(); i < len(loops); i += len(g.listeners.Workers) {
				_ = g.panics.Run("reload", func() error { fn(l, &loops[i]); return nil }) // the other connections go on
			}
		}
	}
	for i := range loops {
		loops[i].loopState = s.loops[i]
	}
	s.loops = nil
	adopt := func(l *engine.Loop, r *restoredLoop) {
		if err := restorePoller(l, r, len(loops)); err != nil {
			g.log.Warn("sockets are registered anew", "err", err)
		}
	}
	g.services.eachPool((*upstream.Pool).HoldQueue)
	// A request may be for a conversation of another loop.
	thaw, ok := g.listeners.Engine.Freeze(
		each(adopt), each(func(l *engine.Loop, r *restoredLoop) { g.restoreConversations(l, r, routes) }), each(g.restoreRequests),
		(*engine.Loop).CatchUp, // registers sockets, for which clients wait as well
	)
	g.services.eachPool((*upstream.Pool).ReleaseQueue)
	if !ok {
		return
	}
	thaw()
	g.migration.closeUntrusted()
	pause := time.Since(s.Frozen)
	if s.Closed == nil {
		s.Closed = make(map[string]int)
	}
	kept := -countEndings(g.log, append(routes, g.migration.usedSuccessors()...), s.Closed)
	for i := range loops {
		kept += loops[i].kept
		if n := loops[i].lost; n > 0 {
			s.Closed[api.NotTakenOver] += n
		}
	}
	g.tellReload(api.Reload{Number: s.Number, Method: api.Exec, Took: pause.Seconds(), Kept: kept, Closed: s.Closed, From: s.Release, To: g.given.Version})
}

// tellReload tells operators how a reload went.
func (g *Gateway) tellReload(r api.Reload) {
	if r.Finish(); g.given.Returned != "" {
		r = api.Reload{Number: r.Number, State: api.Refused, Text: g.given.Returned}
		g.NotReloaded(r.Text)
	} else {
		if n := g.cfg.Skipped; n > 0 {
			r.Text += fmt.Sprintf("; %d element(s) of the configuration without effect, see kzfast check", n)
		}
		g.report.Reloaded(r.Text)
	}
	g.given.Reloaded(r)
}

// NotReloaded tells operators why a reload was refused.
func (g *Gateway) NotReloaded(why string) { g.report.NotReloaded(why) }

// A restoredLoop is what a loop goes on with.
type restoredLoop struct {
	loopState
	passage *accept.Passage
	kept    int // connections
	lost    int // clients
}

// restorePoller gives l the poller of r, if each loop continues exactly one of the old process.
func restorePoller(l *engine.Loop, r *restoredLoop, oldLoops int) error {
	switch {
	case r.Poller == nil:
	case oldLoops != l.Engine().NumLoops():
		inherit.Close(r.Poller.FD)
	default:
		return l.ContinuePoller(r.Poller, r.conns)
	}
	return nil
}

func (g *Gateway) restoreConversations(l *engine.Loop, r *restoredLoop, routes []*successor) {
	w := g.listeners.Workers[l.Index()]
	p := &accept.Passage{Listeners: g.listeners, Loop: l, Streams: r.streams, Resumed: make([]bool, len(r.streams)), Panics: &g.panics}
	r.passage = p
	w.SetUptime(r.Uptime)
	counts := func(number int) *session.Route {
		if number < 0 {
			return nil
		}
		return routes[number].routeForCounters()
	}
	for i := range r.Tallies {
		if k := &r.Tallies[i]; !k.Dialed {
			g.services.inheritFailures(counts(k.Route), &k.Counts)
		}
	}
	w.ContinueTallies(r.Tallies, counts, func() { g.restoreLoop(w, r, routes) })
}

func (g *Gateway) restoreLoop(w *front.Worker, r *restoredLoop, routes []*successor) {
	p := r.passage
	g.services.restoreLoop(w.Worker, r.services, p)
	for _, link := range r.RelayLinks {
		p.Try(func() { g.relays.Restore(p.Loop, link, p) })
	}
	for i := range r.conversations {
		before := w.Count()
		if p.Try(func() { g.restoreConversation(w, &r.conversations[i], routes, p) }) {
			continue
		}
		for c := range w.All() { // the latest first
			if w.Count() > before {
				w.Discontinue(c)
			}
		}
	}
	g.migration.reviewRestored(w, routes)
}

func (g *Gateway) restoreConversation(w *front.Worker, k *session.Kept, routes []*successor, p *accept.Passage) {
	route := removedRoute
	if k.Route >= 0 {
		route = routes[k.Route].assignRoute(k)
	}
	if _, relay := k.What.(*front.KeptRelay); relay {
		if s := g.services.byConf[g.traffic.ServiceOf[&route.Route]]; s != nil {
			if site, ok := s.run.(session.ClaimHolder); ok {
				w.RestoreSession(k, route, claimPassage{p, site})
				return
			}
		}
	}
	w.RestoreSession(k, route, p)
}

// claimPassage is the passage of an upgrade through http.proxy, which counts it with its backend.
type claimPassage struct {
	*accept.Passage
	session.ClaimHolder
}

func (g *Gateway) restoreRequests(_ *engine.Loop, r *restoredLoop) {
	if r.passage != nil {
		kept, lost := r.passage.ResumeRest(r.Requests, r.Arrivals, r.Endings)
		*r = restoredLoop{kept: kept, lost: lost}
	}
}

// disown closes what the old process has left and nobody needs, and forgets that process.
func (g *Gateway) disown() {
	s := g.before
	if s == nil {
		return
	}
	g.restore(afterClients)
	g.before = nil
	g.management.listeners.Disown()
	if s.Member != nil {
		s.Member.Close()
	}
	g.management.changes.Unlock()
	awaitPrivilege(g)
}

// awaitPrivilege raises an alarm for as long as g, or a later generation, has a port that its program could not open.
func awaitPrivilege(g *Gateway) {
	program, _ := Program() // without a path, it has no capability
	current := &g.current
	check := func() error {
		blocked := newUpgrader(current.Load()).sockets.Privileged()
		i := slices.IndexFunc(blocked, accept.Blocked.IsDenied)
		if i < 0 || filecaps.Has(program) {
			return nil
		}
		return fmt.Errorf("port %d is open, but the next start could not open it", blocked[i].Port)
	}
	g.given.Missing.Open(g.lifetime.Ctx, missing.Resource{Name: "the capability for ports below 1024", Remedy: capabilityRemedy(program), Open: check})
}

func capabilityRemedy(program string) string {
	return fmt.Sprintf("run 'sudo setcap cap_net_bind_service=+ep %s'", program)
}

// missingAlarms returns an alarm for each resource that the process has gone on without.
func missingAlarms(resources *missing.Resources) (list []api.Trouble) {
	for _, r := range resources.List() {
		a := api.Alarm{
			Name: "resource_missing", Severity: api.Warning, About: r.Name,
			Text: fmt.Sprintf("this member runs without %s, and keeps trying: %v", r.Name, r.Err), Remedy: r.Remedy,
		}
		if r.Critical {
			a.Severity = api.Critical
		}
		list = append(list, api.Trouble{Alarm: a})
	}
	return list
}
