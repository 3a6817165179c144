// Package bulletin writes the lines that operators of KAAZING Gateway know of its start and stop.
package bulletin

import (
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/report"
)

// A Bulletin writes them for one configuration.
type Bulletin struct {
	cfg      *conf.Config
	report   *report.Reporter
	member   string
	Stopping time.Time // when the stop began; zero before
}

// New returns the bulletin of a member.
func New(cfg *conf.Config, r *report.Reporter, member string) *Bulletin {
	return &Bulletin{cfg: cfg, report: r, member: member}
}

const reportTime = "2006-01-02 15:04:05"

// Started prints what is served.
func (b *Bulletin) Started(began time.Time) {
	b.report.Mark("server.starting", "Starting server")
	if lines := b.accepts(true); len(lines) > 0 {
		b.report.Say("Starting services")
		for _, l := range lines {
			b.report.Say("  %s", l)
		}
		b.report.Say("Started services")
	}
	b.report.Mark("server.started", "Started server successfully in %.3f secs at %s", time.Since(began).Seconds(), began.Format(reportTime))
}

// Stops begins the lines of the stop; its time counts from here.
func (b *Bulletin) Stops() {
	b.Stopping = time.Now()
	b.report.Mark("server.stopping", "Stopping server")
}

// StopsServices prints what takes no new sessions any more.
func (b *Bulletin) StopsServices() {
	if lines := b.accepts(false); len(lines) > 0 {
		b.report.Say("Stopping services")
		for _, l := range lines {
			b.report.Say("  %s", l)
		}
	}
	b.Bound("unbound")
}

// StoppedServices tells that no session is left.
func (b *Bulletin) StoppedServices() {
	if len(b.accepts(false)) > 0 {
		b.report.Say("Stopped services")
	}
}

// Stopped ends the lines of the stop.
func (b *Bulletin) Stopped() {
	b.report.Mark("server.stopped", "Stopped server successfully in %.3f secs at %s", time.Since(b.Stopping).Seconds(), b.Stopping.Format(reportTime))
}

// accepts lists the accept URIs, sorted, each with its socket when a bind
// option of its own scheme, or a transport, moves it, or with its meeting place.
func (b *Bulletin) accepts(binds bool) []string {
	var lines []string
	places := b.places()
	for _, s := range b.cfg.Services {
		if s.Tolerated != "" {
			continue
		}
		for _, a := range s.Accepts {
			line := a.URI.String()
			switch {
			case !binds:
			case a.Reversed:
				line += " offered at " + places[a.Bind.Pipe]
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

// places has the meeting places of reversed accepts, by their pipes.
func (b *Bulletin) places() map[string]string {
	places := make(map[string]string)
	for _, m := range b.cfg.Meetings {
		for _, r := range m.Names {
			places[r.Pipe] = m.Place.String()
		}
	}
	return places
}

// Bound prints one line per balance URI of each balanced service.
func (b *Bulletin) Bound(state string) {
	for _, s := range b.cfg.Services {
		if s.Tolerated != "" {
			continue
		}
		for range s.Balances {
			b.report.Mark("service."+state, "Cluster member %s: service %s %s", b.member, s.Type, state)
		}
	}
}
