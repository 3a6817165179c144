// Package refusals counts the clients that were turned away, and tells operators why, and what lets them in.
// It reports the clients that a limit closes in the same way.
package refusals

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/session/clientlimit"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A Counter has the refusals of all accept URIs of one member.
type Counter struct {
	log     *slog.Logger
	member  string
	journal *record.Journal
	scope   *registry.Scope
	opened  func(*front.Route) uint64                         // conversations that have begun there
	Closed  func(r *front.Route, page string) []*conf.Service // that a client of r meets and that refuse its page

	ByRoute map[*front.Route]*OfAccept // of every route, and of clients that found none
	order   []*front.Route
	accepts []*OfAccept // in the same order
	routes  map[*session.Route]*front.Route
}

// New makes the counter of one member. opened counts the conversations that have begun at a route.
func New(member string, log *slog.Logger, journal *record.Journal, opened func(*front.Route) uint64, scope *registry.Scope) *Counter {
	return &Counter{member: member, log: log, journal: journal, opened: opened, scope: scope,
		ByRoute: map[*front.Route]*OfAccept{nil: {counts: registry.Lookup[lazyCounts](scope, nil)}}, routes: make(map[*session.Route]*front.Route)}
}

// Watch counts the refusals of an accept.
func (c *Counter) Watch(r *front.Route, s *conf.Service, a *conf.Accept) {
	c.ByRoute[r] = &OfAccept{Service: s, Accept: a, counts: registry.Lookup[lazyCounts](c.scope, r.State)}
	c.order, c.accepts = append(c.order, r), append(c.accepts, c.ByRoute[r])
	c.routes[&r.Route] = r
}

// RouteOf returns the route that has r in it, or nil.
func (c *Counter) RouteOf(r *session.Route) *front.Route { return c.routes[r] }

// Routes returns the watched routes in the order of the configuration. The caller must not modify the list.
func (c *Counter) Routes() []*front.Route { return c.order }

// OfAccept counts the clients turned away at one accept URI. Each reason has a line in the
// log and in the journal a second at most. Any goroutine may use it.
type OfAccept struct {
	Service *conf.Service // nil for clients that found none
	Accept  *conf.Accept
	counts  *lazyCounts
}

// lazyCounts allocates [counts] on first use, since most of a large configuration's accepts never refuse a client.
type lazyCounts struct{ used atomic.Pointer[counts] }

var noCounts counts

// read returns the counts, which the caller must not change.
func (l *lazyCounts) read() *counts { return cmp.Or(l.used.Load(), &noCounts) }

// write returns the counts for a change.
func (l *lazyCounts) write() *counts {
	if l.used.Load() == nil {
		l.used.CompareAndSwap(nil, new(counts))
	}
	return l.used.Load()
}

// refusing yields the routes that have ever refused or closed a client, in the order of the configuration.
func (c *Counter) refusing(yield func(*front.Route, *OfAccept) bool) {
	for i, r := range c.accepts {
		if r.counts.used.Load() != nil && !yield(c.order[i], r) {
			return
		}
	}
}

// counts are the part of an [OfAccept] that outlasts reloads.
type counts struct {
	byWhy    [front.NumReasons]atomic.Uint64
	byOption [clientlimit.NumOptions]atomic.Uint64

	unavailable [front.NumReasons]atomic.Uint64 // those of byWhy that got 503

	pages     refusedPages
	oversized refusedPages      // by the reason of a limit in place of an origin
	logged    throttle.Throttle // by reason and status, or by limit
}

// Total is the number of clients that were turned away, whatever the reason.
func (r *OfAccept) Total() (n uint64) {
	byWhy := &r.counts.read().byWhy
	for i := range byWhy {
		n += byWhy[i].Load()
	}
	return n
}

// Add counts a client that was turned away, and notes it for the operator, with the place in
// the configuration that decided it and what to do if he should get in.
func (c *Counter) Add(f *front.Refusal) {
	r := c.ByRoute[f.Route]
	if r == nil { // the request began before a reload
		latest := *f
		if latest.Route = c.routes[f.Route.Latest()]; latest.Route != nil {
			c.Add(&latest)
		}
		return
	}
	counts := r.counts.write()
	counts.byWhy[f.Reason].Add(1)
	counts.byOption[f.Option].Add(1)
	if f.Answer() == http.StatusServiceUnavailable {
		counts.unavailable[f.Reason].Add(1)
	}
	if isUnlisted(f) {
		if page := origin.Canonical(f.Origin); page != "" {
			counts.pages.add(page, func() uint64 { return c.opened(f.Route) }, time.Now())
		}
	}
	others, ok := counts.logged.Allow(fmt.Sprint(f.Reason, f.Answer(), f.Option, denialOf(f).Reason), 1, time.Second, time.Now())
	if !ok {
		return
	}
	text, remedy, at := c.Explain(f)
	c.note(f, r.Service, text, remedy, at, others+1)
	if f.Reason == front.NoTarget {
		return // the balancer has a line of its own for that
	}
	about := []any{"reason", text, "client", report.Address(f.Client.RemoteAddr())}
	if len(f.Host) > 0 {
		about = append(about, "uri", report.Excerpt(f.Host)+report.Path(string(f.Path)))
	}
	if user := userOf(f); user != "" {
		about = append(about, "user", user)
	}
	if f.Origin != nil {
		about = append(about, "origin", report.Excerpt(f.Origin))
	}
	if f.Option != clientlimit.None {
		about = append(about, "option", f.Option.String())
	}
	if f.Err != nil {
		about = append(about, "err", f.Err)
	}
	if r.Service != nil {
		about = append(about, "service", r.Service.Name)
	}
	if at.Line > 0 {
		about = append(about, "config", report.Place(at))
	}
	if remedy != "" {
		about = append(about, "remedy", remedy)
	}
	if others > 0 {
		about = append(about, "others", others)
	}
	c.log.Log(context.Background(), levelOf(f.Reason), "client refused", append(about, "see", "kzfast refusals")...)
}

// Explain returns the reason for f, its remedy, and the place in the configuration that has decided.
func (c *Counter) Explain(f *front.Refusal) (text, remedy string, at conf.Pos) {
	if text, remedy, at = cmp.Or(c.ByRoute[f.Route], c.ByRoute[nil]).explain(f); isUnlisted(f) {
		remedy = c.letIn(f.Route, origin.Canonical(f.Origin))
	}
	return text, remedy, at
}

func isUnlisted(f *front.Refusal) bool { return f.Reason == front.OriginRefused && f.Method == nil }

// note puts a client, or several of the last second, into the journal.
func (c *Counter) note(f *front.Refusal, s *conf.Service, text, remedy string, at conf.Pos, count int) {
	e := api.Refusal{
		Member: c.member, Reason: text, Status: f.Answer(), Client: report.Address(f.Client.RemoteAddr()), URI: report.Excerpt(f.Host) + report.Path(string(f.Path)),
		Origin: report.Excerpt(f.Origin), Remedy: remedy, Count: count, User: userOf(f),
	}
	if s != nil {
		e.Service = s.Name
	}
	if at.Line > 0 {
		e.Config = report.Place(at)
	}
	c.journal.Refused(e)
}

// levelOf is Info for what any stranger or a planned stop can bring about.
func levelOf(why front.Reason) slog.Level {
	switch why {
	case front.NothingBound, front.BadRequest, front.BadVersion, front.Late, front.Draining, front.NoTLS, front.NotUpgraded:
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// Total is the number of clients that were turned away.
func (c *Counter) Total() (n uint64) {
	for _, r := range c.refusing {
		n += r.Total()
	}
	return n + c.ByRoute[nil].Total()
}

// failures are the labels of refusals.
var failures = [front.NumReasons]string{
	front.NothingBound: "bad_request", front.PathBeyond: "bad_request", front.NoSubprotocol: "bad_request", front.BadRequest: "bad_request",
	front.NoTLS: "bad_request", front.NotUpgraded: "bad_request", front.BadVersion: "version", front.OriginRefused: "forbidden_origin",
	front.LoginRefused: "unauthorized", front.LoginPutOff: "unauthorized", front.Draining: "limit", front.NoRoom: "limit",
	front.Late: "timeout", front.Withdrawn: "upstream", front.NoTarget: "no_target",
	front.NetworkDenied: "forbidden_address", front.AtClientLimit: "limit",
}

// Measure is a metrics.Source.
func (c *Counter) Measure(e metrics.Emitter) {
	for _, r := range c.ByRoute {
		service, byWhy := "", &r.counts.read().byWhy
		if r.Service != nil {
			service = r.Service.Name
			e.Value(metrics.HTTPCORSRejected, float64(byWhy[front.OriginRefused].Load()), service)
			r.measureLimits(e)
		}
		for why := range byWhy {
			if n := byWhy[why].Load(); n > 0 {
				e.Value(metrics.HandshakeFailures, float64(n), service, failures[why])
			}
		}
	}
}

// Kept are those of one route.
type Kept struct {
	Route int // -1: of clients that found none
	ByWhy []uint64
}

// Snapshot returns the counts of routes, which it names by their index, and those of the clients that found none.
func (c *Counter) Snapshot(routes []*front.Route) (list []Kept) {
	for i, route := range append([]*front.Route{nil}, routes...) {
		r, of := c.ByRoute[route], Kept{Route: i - 1}
		if r.Total() == 0 {
			continue
		}
		byWhy := &r.counts.read().byWhy
		for why := range byWhy {
			of.ByWhy = append(of.ByWhy, byWhy[why].Load())
		}
		list = append(list, of)
	}
	return list
}

// Restore adds the counts of a snapshot. routes replace those of the snapshot, and are nil for services that are gone.
func (c *Counter) Restore(list []Kept, routes []*front.Route) {
	for _, of := range list {
		var route *front.Route
		if of.Route >= 0 {
			if of.Route >= len(routes) || routes[of.Route] == nil {
				continue
			}
			route = routes[of.Route]
		}
		for why, n := range of.ByWhy[:min(len(of.ByWhy), int(front.NumReasons))] {
			c.ByRoute[route].counts.write().byWhy[why].Add(n)
		}
	}
}
