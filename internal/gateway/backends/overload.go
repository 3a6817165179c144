package backends

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/upstream"
)

const (
	// overloadedAfter is how long a backend must be overloaded before an alarm is raised, so that short bursts raise
	// none.
	overloadedAfter = 2 * time.Second
	// overloadedFor is how long the alarm lasts after the overload has ended.
	overloadedFor = 10 * time.Second
)

// A bottleneck describes a stage of connecting to a backend at which clients can queue up, with the text of its alarm.
type bottleneck struct {
	period       func(*upstream.Endpoint) pacing.Period
	text, remedy string
}

var bottlenecks = []bottleneck{
	{
		(*upstream.Endpoint).HandshakeThrottlePeriod,
		"%s accepts connections, but responds to handshakes more slowly than clients arrive",
		"to spare it the first wave of a storm, set <kz:connect.handshakes> to about twice the number of logins that it runs in parallel",
	},
	{
		func(e *upstream.Endpoint) pacing.Period { return e.Pacing().Period },
		"the listen queue of %s is full, and drops connections",
		"for short bursts, raise its listen backlog and net.core.somaxconn",
	},
}

// overloaded returns an alarm if clients arrive faster than a backend of s can take them.
func (s *Service) overloaded(now time.Time) (t api.Trouble, ok bool) {
	if s.pool == nil {
		return t, false
	}
	for _, b := range bottlenecks {
		if t, ok = s.waitingFor(b, now); ok {
			return t, true
		}
	}
	p, timeout := s.pool.FirstMessages()
	if now.Sub(p.Until) >= timeout+overloadedFor {
		return t, false
	}
	text := fmt.Sprintf("many clients get no reply to their first message, and disconnect after %v", timeout.Round(time.Second))
	return s.overloadAlarm(s.List[0], p.Since, text, "if that message is a login, set <kz:connect.rate> to the logins per second that a backend can do, divided by the number of members"), true
}

// waitingFor returns an alarm if clients have been waiting at the given bottleneck of a backend for overloadedAfter.
func (s *Service) waitingFor(part bottleneck, now time.Time) (t api.Trouble, ok bool) {
	if !s.pool.HasPaced() {
		return t, false
	}
	var names []string
	var first *BackEnd
	since := now
	for _, b := range s.List {
		current, _ := b.Addresses()
		for _, e := range current {
			if p := part.period(e); p.Until.Sub(p.Since) >= overloadedAfter && now.Sub(p.Until) < overloadedFor {
				names, first = append(names, cmp.Or(b.AddressURI(e.Addr), b.ListedAs())), cmp.Or(first, b)
				if p.Since.Before(since) {
					since = p.Since
				}
			}
		}
	}
	if first == nil {
		return t, false
	}
	which := strings.Join(names[:min(len(names), maxNamedBackends)], ", ")
	if more := len(names) - maxNamedBackends; more > 0 {
		which += fmt.Sprintf(" and %d more", more)
	}
	return s.overloadAlarm(first, since, fmt.Sprintf(part.text, which), "after a failover this ends by itself. If it lasts, add a backend or make its handshakes faster; "+part.remedy), true
}

func (s *Service) overloadAlarm(b *BackEnd, since time.Time, text, remedy string) (t api.Trouble) {
	t.Name, t.About, t.Severity, t.Since = "back_end_overloaded", s.Config.Name, api.Warning, since
	t.Text = fmt.Sprintf("%s: %s", s.Config.Label(), text)
	if n := s.pool.Waiting(); n > 0 {
		t.Text += fmt.Sprintf("; clients waiting for their turn: %d, the first for %v", n, s.pool.LongestWait().Round(time.Second))
	}
	t.Remedy = remedy + "; <connect> is at " + report.Place(b.monitor.connectAt(s.Config, b.uri))
	return t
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
