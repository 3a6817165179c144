package backends

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/report"
)

const (
	// overloadedAfter is how long a listen queue must overflow for an alarm. A burst is over by then.
	overloadedAfter = 2 * time.Second
	// overloadedFor is how long the alarm lasts after the latest overflow.
	overloadedFor = 10 * time.Second
)

// overloaded returns an alarm if the listen queue of a backend of s keeps dropping connections.
func (s *Service) overloaded(now time.Time) (t api.Trouble, ok bool) {
	if s.pool == nil || !s.pool.HasPaced() {
		return t, false
	}
	var names []string
	var first *BackEnd
	for _, b := range s.List {
		current, _ := b.Addresses()
		for _, e := range current {
			if p := e.Pacing(); p.Until.Sub(p.Since) >= overloadedAfter && now.Sub(p.Until) < overloadedFor {
				names, first = append(names, cmp.Or(b.AddressURI(e.Addr), b.ListedAs())), cmp.Or(first, b)
				if t.Since.IsZero() || p.Since.Before(t.Since) {
					t.Since = p.Since
				}
			}
		}
	}
	if first == nil {
		return t, false
	}
	which := strings.Join(names[:min(len(names), mostNamed)], ", ")
	if more := len(names) - mostNamed; more > 0 {
		which += fmt.Sprintf(" and %d more", more)
	}
	t.Name, t.About, t.Severity = "back_end_overloaded", s.Config.Name, api.Warning
	t.Text = fmt.Sprintf("service %s: the listen queue of %s is full, and drops connections", s.Config.Name, which)
	if n := s.pool.Waiting(); n > 0 {
		t.Text += fmt.Sprintf("; clients waiting for their turn: %d, the first for %v", n, s.pool.LongestWait().Round(time.Second))
	}
	t.Remedy = "after a failover this ends by itself. If it lasts, add a backend or make its handshakes faster; for short bursts, raise its listen backlog and " +
		"net.core.somaxconn; <connect> is at " + report.Place(first.all.connectAt(s.Config, first.uri))
	return t, true
}

// measureDrops emits a series for each backend whose listen queue has dropped connections.
func (s *Service) measureDrops(e metrics.Emitter) {
	if s.pool == nil || !s.pool.HasPaced() {
		return
	}
	for _, b := range s.List {
		var drops uint64
		current, _ := b.Addresses()
		for _, a := range current {
			drops += a.Pacing().Drops
		}
		if drops > 0 {
			e.Value(metrics.UpstreamDropped, float64(drops), s.Config.Name, b.ListedAs())
		}
	}
}
