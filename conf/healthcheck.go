package conf

import (
	"slices"
	"strings"
	"time"
)

// A HealthCheck tunes the active health check of a service.
type HealthCheck struct {
	Interval time.Duration `conf:"kz:connect.probe.interval"` // 0 if unset; without a path, it checks the connect
	Timeout  time.Duration `conf:"kz:connect.probe.timeout"`
	Statuses []StatusRange `conf:"kz:connect.probe.status"`
	Failures int           `conf:"kz:connect.probe.failures"` // in a row, to take a backend out
	Passes   int           `conf:"kz:connect.probe.passes"`   // in a row, to bring it back
}

// A StatusRange is the HTTP statuses from Low to High, both included.
type StatusRange struct{ Low, High int }

// Accepts reports whether a response with that status passes the check. Without Statuses, any 2xx does.
func (c *HealthCheck) Accepts(status int) bool {
	if len(c.Statuses) == 0 {
		return status/100 == 2
	}
	return slices.ContainsFunc(c.Statuses, func(r StatusRange) bool { return r.Low <= status && status <= r.High })
}

// HasActiveCheck reports whether backends are probed while they are up.
func (u *Upstream) HasActiveCheck() bool { return u.Probe != "" || u.Check.Interval > 0 }

var healthCheckRows = []Entry{
	row("kz:connect.probe.interval", Interval, "", "Time between active health checks, from `100 ms` to `10 min`. "+
		"Without `kz:connect.probe`, it turns on checks that only connect").
		unset("5 s with `kz:connect.probe`").reading(probeDuration),
	row("kz:connect.probe.timeout", Interval, "10 s", "Timeout of an active health check").
		reading(probeDuration),
	row("kz:connect.probe.status", Name, "200-299", "Statuses and ranges with which `kz:connect.probe` passes, such as `200-399 401`").
		reading(statusRanges),
	row("kz:connect.probe.failures", Integer, "1", "Failed checks in a row that take a backend out").
		within(1, maxChecksInARow),
	row("kz:connect.probe.passes", Integer, "1", "Passed checks in a row that bring a backend back").
		within(1, maxChecksInARow),
	row("kz:connect.retry.duration", Interval, "0", "How long a client is "+
		"[held](backend-selection.md#while-every-backend-refuses-connections) while every backend refuses connections, up to `10 min`").
		reading(retryDuration).on(refusingBackends),
}

const (
	maxChecksInARow = 100
	// minProbeDuration keeps health checks from flooding a backend, and from failing on ordinary jitter.
	minProbeDuration = 100 * time.Millisecond
	// maxCheckDuration is low enough to catch HAProxy's "inter 2000", whose unit is the millisecond.
	maxCheckDuration = 10 * time.Minute
)

var (
	probeDuration = durationFrom(minProbeDuration, "write a duration from 100 ms to 10 min, such as 2 s; a bare number means seconds")
	retryDuration = durationFrom(0, "write a duration from 0 to 10 min, such as 5 s; a bare number means seconds")
)

func durationFrom(least time.Duration, forms string) *syntax {
	return &syntax{forms: forms, parse: func(text string) (any, bool) {
		d, ok := parseInterval(text)
		return d, ok && least <= d && d <= maxCheckDuration
	}}
}

var statusRanges = &syntax{
	forms: "write statuses or ranges from 200 to 599, such as 200-399 401",
	parse: func(text string) (any, bool) { return parseStatusRanges(text) },
}

// parseStatusRanges parses statuses and ranges that are separated by spaces or commas.
func parseStatusRanges(text string) (ranges []StatusRange, ok bool) {
	for item := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		first, last, isRange := strings.Cut(item, "-")
		if !isRange {
			last = first
		}
		low, hasLow := parseDigits(first)
		high, hasHigh := parseDigits(last)
		if !hasLow || !hasHigh || low < 200 || high < low || high > 599 {
			return nil, false
		}
		ranges = append(ranges, StatusRange{int(low), int(high)})
	}
	return ranges, len(ranges) > 0
}

// Datagrams are never refused at the connect, and the clients of a handover wait for kz:handover.wait.
var refusingBackends = scope{
	name: "`http.proxy`, and to a `proxy` without `udp` backends or `kz:handover`",
	includes: func(s *Service) bool {
		return s.HTTPProxy != nil || s.Proxy != nil && !s.Proxy.HandsOver() && !hasUDPBackend(s)
	},
}

func hasUDPBackend(s *Service) bool {
	return slices.ContainsFunc(s.Connects, func(u URI) bool { return u.Scheme == "udp" })
}

// lacksActiveCheck reports whether the service has no active check, and not just a faulty one that has been reported.
func lacksActiveCheck(n *node, u *Upstream) bool {
	properties := n.one("properties")
	return !u.HasActiveCheck() && !properties.spoilt("kz:connect.probe") && !properties.spoilt("kz:connect.probe.interval")
}

// checkHealthCheck finds options for a health check that the service does not have.
func (l *loader) checkHealthCheck(n *node, s *Service, p settings, u *Upstream) {
	refuse := func(option, why string) {
		if p.has(option) {
			l.errorf(p.pos(option), "KZ-16", "%s: <%s> %s", l.service(n), option, why)
		}
	}
	switch {
	case s.IsGRPC():
		refuse("kz:connect.probe.status", "cannot be used with gRPC backends, which must report SERVING; remove it")
	case u.Probe == "" && !n.one("properties").spoilt("kz:connect.probe"):
		refuse("kz:connect.probe.status", "needs a path to request; add <kz:connect.probe>/health</kz:connect.probe>, or remove it")
	}
	if hasUDPBackend(s) {
		refuse("kz:connect.probe.interval", "cannot be used with a udp backend, which has no connection to check; remove it")
	}
	if lacksActiveCheck(n, u) {
		for _, option := range []string{"kz:connect.probe.timeout", "kz:connect.probe.failures", "kz:connect.probe.passes"} {
			refuse(option, "needs an active health check; add <kz:connect.probe> with a path, or "+
				"<kz:connect.probe.interval> for a check that only connects")
		}
	}
}
