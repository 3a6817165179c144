package admin

import (
	"context"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/alarms"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/admin/page"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A Server answers operators and their programs, at as many listeners as there are.
type Server struct {
	*others
	*access.Control // lets operators in

	current  *current // see Reconfigure
	history  *record.History
	alarms   *alarms.Alarms
	happened chan struct{} // has a value when there is an event that Run has not seen

	api    http.Handler      // all endpoints, for requests whose operator is known
	scrape *metrics.Exporter // for Prometheus
}

// New makes the server of one member. [Server.Run] has it look around.
func New(o Options) *Server {
	o.complete()
	users, latest := o.Users, new(current)
	o = latest.follow(o)
	audit := record.NewAudit(o.Logger, o.Journal, func() string { return o.Members.Self().ID })
	s := &Server{
		others: newOthers(&o, audit, record.NewNews(o.Journal, &o.Before.News)), history: record.NewHistory(&o.Before.History),
		current: latest, happened: make(chan struct{}, 1),
	}
	o.Journal.OnEvent(func() { tasks.Signal(s.happened) })
	s.alarms = alarms.New(alarms.Options{
		Cluster: o.Members.Cluster, Balancers: func() []api.BalancerURI { return o.Balancer.Balancers() }, Certificates: o.Settings.Certificates,
		Troubles: o.Troubles.Troubles, Metrics: []metrics.Source{latest.measureGossip}, History: s.history, Journal: o.Journal,
	}, alarms.Kept{Alarms: o.Before.Alarms, Plenty: o.Before.Plenty})
	o.Metrics = append(slices.Clip(o.Metrics), s.alarms.Emit, audit.Emit)
	if len(o.Before.Series) > 0 {
		o.Metrics = append(o.Metrics, new(metrics.Baseline).Next(o.Before.Series, o.Metrics...).Measure)
	}
	s.scrape = metrics.Handler(o.Panics, o.Metrics...)
	s.scrape.Restore(o.Before.Series)
	s.api = api.Catching(o.Panics, s.handler())
	s.Control = access.New(access.Options{
		API: s.api, Page: page.Handler(), Users: users, Keys: o.Keys, TokenFile: o.TokenFile, Hosts: o.Hosts,
		HearLogouts: func(ctx context.Context) { s.refresh(ctx, patience) },
		Audit:       audit, Logger: o.Logger, Panics: o.Panics, Listeners: o.Listeners, Before: o.Before.access(),
	})
	s.hearLogouts = s.Hear
	return s
}

// handler answers requests whose operator is known: see package access.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	for _, e := range s.endpoints() {
		mux.HandleFunc(e.pattern, func(rw http.ResponseWriter, r *http.Request) {
			if err := s.allows(access.Operator(r.Context()), e.needs, r); err != nil {
				api.Refuse(rw, err)
				return
			}
			if err := checkParameters(e, r); err != nil {
				api.Refuse(rw, err)
				return
			}
			v, err := e.answer(r)
			if err != nil {
				api.Refuse(rw, err)
				return
			}
			if _, streams := v.(http.Handler); streams && r.Method == http.MethodGet {
				inherit.MarkStream(r)
			}
			api.Respond(rw, r, v)
		})
	}
	return mux
}

// allows says why an operator may not have what needs a role.
func (s *Server) allows(o api.Operator, needs api.Role, r *http.Request) error {
	switch {
	case o.Role.Covers(needs):
		return nil
	case o.Role == "":
		return &api.Problem{Status: http.StatusUnauthorized, Title: "log in first"}
	}
	s.audit.Denied(o.Name, o.From, "the role "+string(o.Role)+" is not enough for "+r.Method+" "+record.Excerpt(r.URL.Path))
	return &api.Problem{Status: http.StatusForbidden, Title: "this needs the role " + string(needs)}
}
