package login

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A Server is an authentication server that [Logins.Check] probes.
type Server struct {
	URL   string
	Of    string   // the realm or service that uses it, such as "realm staff"
	At    conf.Pos // where that realm or service is configured
	Probe func(context.Context) error

	replicaOf *auth.LDAP // the LDAP module whose other servers can replace this one, or nil
}

// probeTimeout is the time limit for probing the servers. It is shorter than that of a check of 'kzfast doctor'.
const probeTimeout = 800 * time.Millisecond

// Watch adds a server to those that Check probes. Call it only while the gateway is being built.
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
			l.Watch(Server{URL: url, Of: of, At: c.Pos, replicaOf: m, Probe: func(ctx context.Context) error { return m.Probe(ctx, url) }})
		}
	}
}

// Check probes all authentication servers, and returns a finding for each that fails.
func (l *Logins) Check(ctx context.Context) []api.Finding {
	ctx, cancel := runclock.WithTimeout(ctx, probeTimeout)
	defer cancel()
	errs := make([]error, len(l.servers))
	var probes sync.WaitGroup
	for i, s := range l.servers {
		probes.Go(func() {
			errs[i] = l.Panics.Run("probe of the authentication server of "+s.Of, func() error { return s.check(ctx) })
		})
	}
	probes.Wait()
	works := make(map[*auth.LDAP]bool)
	for i, s := range l.servers {
		if errs[i] == nil && s.replicaOf != nil {
			works[s.replicaOf] = true
		}
	}
	var findings []api.Finding
	for i, s := range l.servers {
		if errs[i] != nil {
			findings = append(findings, s.finding(errs[i], works[s.replicaOf]))
		}
	}
	return findings
}

// errSlow is the result of a probe that has timed out. The server may only be slow, since a login waits much longer
// than a probe.
var errSlow = errors.New("no response within " + probeTimeout.String())

// check probes s. A timeout becomes errSlow, unless the server is already marked down.
func (s Server) check(ctx context.Context) error {
	err := s.Probe(ctx)
	if err != nil && !errors.Is(err, upstream.ErrNoResponse) && (ctx.Err() != nil || outage.ResultOf(err) == outage.Timeout) {
		return errSlow
	}
	return err
}

func (s Server) finding(err error, hasReplica bool) api.Finding {
	severity, reason := api.Critical, outage.Reason(outage.WithoutPinningAdvice(err))
	switch {
	case errors.Is(err, errSlow):
		severity = api.Info
	case hasReplica:
		severity = api.Warning
	}
	return report.Finding(severity, report.RemedyAt(reason, s.Of, s.At), "the authentication server of %s failed its check: %s (%s)", s.Of, s.URL, reason)
}
