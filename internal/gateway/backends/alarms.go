package backends

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// maxNamedBackends is the maximum number of backends that one alarm lists.
const maxNamedBackends = 5

// failing maps each unhealthy condition of a backend to the name and wording of its alarm.
var failing = []struct {
	condition  outage.Condition
	name, verb string
}{
	{outage.Down, "back_end_down", "is down"},
	{outage.Unsteady, "back_end_unsteady", "fails repeatedly"},
	{outage.Faulty, "back_end_faulty", "returns errors"},
	{outage.Slow, "back_end_slow", "is slow"},
}

// Troubles returns an alarm for each service and unhealthy condition of its backends. It skips the services that rest,
// and runs in time slices, since there may be thousands of services.
func (w *Monitor) Troubles(now time.Time) (list []api.Trouble) {
	w.roster.mu.Lock()
	defer w.roster.mu.Unlock()
	awake, ports := w.roster.awake(), engine.EphemeralPorts()
	used := portsInUse(awake)
	var slicer tasks.Slicer
	for _, e := range awake {
		slicer.Step()
		found := e.service.troubles(now, w.Member)
		if t, ok := e.service.portTrouble(now, ports, used); ok {
			found = append(found, t)
		}
		e.settle(now, len(found) > 0)
		list = append(list, found...)
	}
	return list
}

func (s *Service) troubles(now time.Time, member string) (list []api.Trouble) {
	of := s.evaluate(now)
	for _, f := range failing {
		if unhealthy := of[f.condition]; len(unhealthy) > 0 {
			t := s.trouble(unhealthy, f.verb)
			t.Name, t.Lasts = f.name, report.MishapTime
			if unhealthy[0].isLocal() { // A localhost address means a different server on each cluster member.
				t.About += " of " + member
			}
			list = append(list, t)
		}
	}
	if t, ok := s.drainedOut(member); ok {
		list = append(list, t)
	}
	if t, ok := s.overloaded(now); ok {
		list = append(list, t)
	}
	if t, ok := s.splitRooms(); ok {
		list = append(list, t)
	}
	return list
}

// evaluate updates the health of all backends, and returns the unhealthy servers by condition.
func (s *Service) evaluate(now time.Time) map[outage.Condition][]server {
	allWell := true
	for _, b := range s.List {
		b.UpdateHealth(now)
		allWell = allWell && b.Health().Condition == "" &&
			!slices.ContainsFunc(b.Replicas(), func(e *upstream.Endpoint) bool { return e.Health().Condition != "" })
	}
	if allWell {
		return nil
	}
	of := make(map[outage.Condition][]server)
	for _, v := range s.servers() {
		if c := v.health.Condition; c != "" && !v.drained {
			of[c] = append(of[c], v)
		}
	}
	return of
}

// trouble returns the alarm for those backends of s that have the same unhealthy condition.
func (s *Service) trouble(unhealthy []server, verb string) (t api.Trouble) {
	first, servers := unhealthy[0].health, s.servers()
	t.About, t.Severity, t.Since = s.Config.Name, api.Warning, first.Since
	var which []string
	for i, b := range unhealthy {
		h := b.health
		if h.Since.Before(t.Since) {
			t.Since = h.Since
		}
		if i < maxNamedBackends {
			which = append(which, fmt.Sprintf("%s (%s)", b.name, cmp.Or(h.Reason, "reason unknown")))
		}
	}
	if len(unhealthy) > maxNamedBackends {
		which = append(which, fmt.Sprintf("and %d more", len(unhealthy)-maxNamedBackends))
	}
	switch all := len(servers); {
	case all == 1:
		t.Text = fmt.Sprintf("the backend of %s %s: %s", s.Config.Label(), verb, which[0])
	case len(unhealthy) == 1:
		t.Text = fmt.Sprintf("one of %d backends of %s %s: %s", all, s.Config.Label(), verb, which[0])
	default:
		t.Text = fmt.Sprintf("%d of %d backends of %s: each %s: %s", len(unhealthy), all, s.Config.Label(), verb, strings.Join(which, ", "))
	}
	if first.Condition == outage.Down && !slices.ContainsFunc(servers, server.takesClients) {
		var means string
		t.Severity, means = s.outageEffect()
		t.Text += "; " + means
	} else if first.Condition == outage.Down && s.Config.Broadcast == nil {
		t.Text += "; " + partialOutageEffect(unhealthy)
	}
	t.Remedy = unhealthy[0].remedy(first)
	return t
}

// partialOutageEffect returns the alarm text that says where new clients go while some backends are down. Without an
// active health check, a backend that accepts connections stays in rotation.
func partialOutageEffect(down []server) string {
	if slices.ContainsFunc(down, func(v server) bool { return v.inRotation }) {
		return "new clients are still sent there"
	}
	return "new clients go to the other backends"
}

// outageEffect returns the severity of the alarm, and the consequence for clients, when no backend of s works.
func (s *Service) outageEffect() (api.Severity, string) {
	switch {
	case s.Config.Broadcast != nil:
		return api.Critical, "its clients get no messages"
	case s.pool != nil && !s.Withdrawn.Load() && !s.pool.RelayStatus().Since.IsZero() && !s.allDrained():
		return api.Warning, "its clients are served through another member"
	case s.Withdrawn.Load() && len(s.Config.Balances) > 0:
		return api.Warning, "clients are sent to other members until it recovers"
	}
	if p := s.Config.Proxy; p != nil && p.HandsOver() && !s.Withdrawn.Load() {
		return api.Critical, fmt.Sprintf("its clients wait for %v and are then rejected", p.HandoverWait)
	}
	switch s.lastResort() {
	case upstream.Served:
		return api.Critical, "no backend passes its health check, but clients are still served"
	case upstream.Accepted:
		return api.Critical, "no backend passes its health check, but clients are still forwarded"
	case upstream.Rejected:
	}
	return api.Critical, "its clients are rejected"
}

// lastResort returns how a new client of s is handled while all of its backends are down.
func (s *Service) lastResort() (best upstream.ClientOutcome) {
	if p := s.Config.Proxy; s.Config.Upstream().RefuseUnhealthy || s.Withdrawn.Load() || p != nil && p.HandsOver() {
		return upstream.Rejected
	}
	for _, v := range s.servers() {
		if !v.drained {
			best = max(best, v.health.Clients)
		}
	}
	return best
}

// remedy returns advice for an unhealthy backend, with the position of its <connect> in the configuration.
func (b *BackEnd) remedy(h upstream.Health) string {
	at := b.monitor.connectAt(b.service.Config, b.uri)
	switch h.Condition {
	case outage.Slow:
		return "check its load; <connect> is at " + report.Place(at)
	case outage.Faulty:
		return "check its log and its dependencies; <connect> is at " + report.Place(at)
	}
	if h.Clients != upstream.Rejected {
		return "check its log and its dependencies, or correct <kz:connect.probe>; <connect> is at " + report.Place(at)
	}
	if b.reversed {
		return "its tunnel is up: run 'kzfast doctor' on the inner gateway to find the cause; <connect> is at " + report.Place(at)
	}
	return report.RemedyAt(h.Reason, "<connect>", at)
}

// isLocal reports whether the backend is on this host, so that its URI names a different server on each member.
func (b *BackEnd) isLocal() bool {
	a, err := netip.ParseAddr(b.uri.Host)
	return !b.reversed && (b.uri.Host == "localhost" || b.uri.Scheme == "pipe" || b.carrier.Socket != "" || err == nil && a.IsLoopback())
}

// connectAt returns the position of a service's connect URI in the configuration. If the file spells the URI
// differently, it falls back to the first <connect>, or to the service.
func (w *Monitor) connectAt(c *conf.Service, u conf.URI) conf.Pos {
	w.indexed.Do(w.indexConnects)
	service := c.SettingsPath()
	return cmp.Or(w.connects[connectKey{service, secrets.Hide(u.String())}], w.connects[connectKey{service, ""}], c.Pos)
}

// A connectKey identifies a <connect> by the path of its service and its value. An empty value selects the first.
type connectKey struct{ service, value string }

func (w *Monitor) indexConnects() {
	const tag = "/connect"
	w.connects = make(map[connectKey]conf.Pos)
	for _, s := range slices.Backward(w.Config.Settings) {
		if service, ok := strings.CutSuffix(strings.TrimRight(s.Path, " 0123456789"), tag); ok {
			at := conf.Pos{File: cmp.Or(s.File, w.Config.File), Line: s.Line}
			w.connects[connectKey{service, s.Value}], w.connects[connectKey{service, ""}] = at, at
		}
	}
}
