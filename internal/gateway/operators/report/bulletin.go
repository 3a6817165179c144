package report

import (
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
)

// This file logs the start and stop of a gateway: with the lines that operators of KAAZING Gateway know, or, for a
// configuration outside KAAZING's namespaces, with one line for each event.

// A Bulletin logs the startup and shutdown messages for one configuration.
type Bulletin struct {
	cfg      *conf.Config
	report   *Reporter
	member   string
	Stopping time.Time // when the shutdown began; zero before
}

// NewBulletin returns the bulletin of a member.
func NewBulletin(cfg *conf.Config, r *Reporter, member string) *Bulletin {
	return &Bulletin{cfg: cfg, report: r, member: member}
}

const reportTime = "2006-01-02 15:04:05"

// LogStarting logs the version, the configuration file and its kind.
func (b *Bulletin) LogStarting(version string) {
	if b.cfg.Bare {
		b.report.Log.Info("Starting server", "event", "server.starting", "version", version, "config", b.cfg.File, "kind", b.cfg.Kind().Summary())
		return
	}
	b.report.Infof("kzfast (%s)", version)
	b.report.Infof("Configuration file: %s", b.cfg.File)
	b.report.Infof("This is a %s", b.cfg.Kind().Summary())
}

// LogStarted logs the served URIs and the startup time. previous is the Bulletin of the configuration before a reload,
// or nil.
func (b *Bulletin) LogStarted(began time.Time, previous *Bulletin) {
	if b.cfg.Bare {
		b.listChanges(previous)
	} else {
		b.listServices()
	}
	b.report.Eventf("server.started", "Started server successfully in %.3f secs at %s", time.Since(began).Seconds(), began.Format(reportTime))
}

func (b *Bulletin) listServices() {
	b.report.Eventf("server.starting", "Starting server")
	if lines := b.accepts(true); len(lines) > 0 {
		b.report.Infof("Starting services")
		for _, l := range lines {
			b.report.Infof("  %s", l)
		}
		b.report.Infof("Started services")
	}
}

func (b *Bulletin) listChanges(previous *Bulletin) {
	var before []string
	if previous != nil {
		before = previous.accepts(true)
	}
	now := b.accepts(true)
	for _, l := range Without(before, now) {
		b.report.Log.Info("no longer serving " + l)
	}
	for _, l := range Without(now, before) {
		b.report.Log.Info("serving " + l)
	}
}

// LogStopping logs the beginning of a shutdown, and records the time.
func (b *Bulletin) LogStopping() {
	b.Stopping = time.Now()
	b.report.Eventf("server.stopping", "Stopping server")
}

// LogDraining logs that the member has withdrawn from the balancers, with that many sessions open.
func (b *Bulletin) LogDraining(sessions int) {
	if b.cfg.Bare {
		b.report.Log.Info("drain begun", "sessions", sessions)
		return
	}
	b.report.Log.Info("quiesce begun", "sessions", sessions)
}

// LogStoppingServices logs the services that no longer accept new sessions.
func (b *Bulletin) LogStoppingServices() {
	if lines := b.accepts(false); len(lines) > 0 {
		b.report.Infof("Stopping services")
		for _, l := range lines {
			b.report.Infof("  %s", l)
		}
	}
	b.LogBound("unbound")
}

// LogStoppedServices logs that all sessions have ended.
func (b *Bulletin) LogStoppedServices() {
	if len(b.accepts(false)) > 0 {
		b.report.Infof("Stopped services")
	}
}

// LogStopped logs the end of a shutdown, and its duration.
func (b *Bulletin) LogStopped() {
	b.report.Eventf("server.stopped", "Stopped server successfully in %.3f secs at %s", time.Since(b.Stopping).Seconds(), b.Stopping.Format(reportTime))
}

// accepts returns the sorted accept URIs. With binds, a reverse-tunnel accept also shows its rendezvous URI, and an
// accept that a bind or transport option moves to another address shows that address.
func (b *Bulletin) accepts(binds bool) []string {
	var lines []string
	rendezvous := b.rendezvousURIs()
	for s := range b.cfg.Started {
		for _, a := range s.Accepts {
			line := a.URI.String()
			switch {
			case !binds:
			case a.Reversed:
				line += " offered at " + rendezvous[a.Bind.Pipe]
			case a.Bind.Option == a.URI.Scheme+".bind" || strings.HasSuffix(a.Bind.Option, ".transport"):
				line += " @ " + a.Bind.Socket()
			}
			if binds && s.Type == conf.ReverseType {
				line += " for inner gateways"
			}
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// rendezvousURIs maps the pipe of each reverse-tunnel accept to its rendezvous URI.
func (b *Bulletin) rendezvousURIs() map[string]string {
	rendezvous := make(map[string]string)
	for _, m := range b.cfg.Meetings {
		for _, r := range m.Names {
			rendezvous[r.Pipe] = m.Place.String()
		}
	}
	return rendezvous
}

// LogBound prints the state of each balanced service: bound or unbound.
func (b *Bulletin) LogBound(state string) {
	for s := range b.cfg.Started {
		b.report.Bound(b.member, s, state)
	}
}
