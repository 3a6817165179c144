package login

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A Server is an authentication server that [Logins.Check] probes.
type Server struct {
	URL      string
	Of       string   // the realm or service that uses it, such as "realm staff"
	At       conf.Pos // of that
	Probe    func(context.Context) error
	HasSpare bool // logins work without it
}

// probeTimeout is shorter than an examination of the doctor.
const probeTimeout = 800 * time.Millisecond

// Watch adds a server while the gateway is being built.
func (l *Logins) Watch(s Server) { l.servers = append(l.servers, s) }

// watchModule adds the servers of one of the login modules of c.
func (l *Logins) watchModule(c *conf.Realm, module auth.Login) {
	of := "realm " + c.Name
	switch m := module.(type) {
	case *auth.Remote:
		l.Watch(Server{URL: m.URL, Of: of, At: c.Pos, Probe: m.Probe})
	case *auth.JWT:
		l.Watch(Server{URL: m.Keys, Of: of, At: c.Pos, Probe: m.Probe})
	case *auth.LDAP:
		for _, url := range m.Servers {
			l.Watch(Server{URL: url, Of: of, At: c.Pos, HasSpare: len(m.Servers) > 1, Probe: func(ctx context.Context) error { return m.Probe(ctx, url) }})
		}
	}
}

// Check probes all authentication servers, and returns a finding for each that fails.
func (l *Logins) Check(ctx context.Context) []api.Finding {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	findings := make([][]api.Finding, len(l.servers))
	var probes sync.WaitGroup
	for i, s := range l.servers {
		probes.Go(func() { findings[i] = s.check(ctx) })
	}
	probes.Wait()
	return slices.Concat(findings...)
}

func (s Server) check(ctx context.Context) []api.Finding {
	err := s.Probe(ctx)
	if err == nil {
		return nil
	}
	severity, reason := api.Critical, outage.Reason(outage.Unpinnable(err))
	switch {
	case ctx.Err() != nil, outage.ResultOf(err) == outage.Timeout: // it may only be far away: a login waits much longer
		severity, reason = api.Info, "no response within "+probeTimeout.String()
	case s.HasSpare:
		severity = api.Warning
	}
	return []api.Finding{report.Finding(severity, report.RemedyAt(reason, s.Of, s.At), "the authentication server of %s failed its check: %s (%s)", s.Of, s.URL, reason)}
}
