package conf

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// A HealthCheck tunes the active health check of a service.
type HealthCheck struct {
	Interval time.Duration `conf:"kz:connect.probe.interval"` // 0 if unset; without a path, it checks the connect
	Timeout  time.Duration `conf:"kz:connect.probe.timeout"`
	Statuses []StatusRange `conf:"kz:connect.probe.status"`
	Failures int           `conf:"kz:connect.probe.failures"` // in a row, to take a backend out
	Passes   int           `conf:"kz:connect.probe.passes"`   // in a row, to bring it back

	Port    int      `conf:"kz:connect.probe.port"` // 0 for the backend's
	IsPlain bool     `conf:"kz:connect.probe.tls"`  // Port has no TLS, even if the backend does
	Headers []Header // they replace the default headers of the same name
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
	row("kz:connect.probe.port", Integer, "", "Port of the active health check, if it is [not the backend's](backend-selection.md#a-check-with-its-own-port-and-headers). "+
		"With it, `kz:connect.probe` can also check a TCP backend").
		unset("the backend's").within(1, 65535),
	oneOf("kz:connect.probe.tls", "on", "Whether `kz:connect.probe.port` uses TLS if the backend does", means("on", false), means("off", true)),
	row("kz:connect.probe.header", Name, "", "Header for each request of `kz:connect.probe`, as `Name: value`. It replaces the default one, such as `Host`").
		times(0, Many),
	row("kz:connect.retry.duration", Interval, "0", "How long a client is "+
		"[held](backend-selection.md#while-every-backend-refuses-connections) while every backend refuses connections, up to `10 min`").
		reading(retryDuration).on(refusingBackends),
}

const (
	probePort   = "kz:connect.probe.port"
	probeTLS    = "kz:connect.probe.tls"
	probeHeader = "kz:connect.probe.header"
)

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

// checkHealthCheck reads the headers of the health check, and finds options for a check that the service does not have.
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
		for _, option := range []string{"kz:connect.probe.timeout", "kz:connect.probe.failures", "kz:connect.probe.passes", probePort} {
			refuse(option, "needs an active health check; add <kz:connect.probe> with a path, or "+
				"<kz:connect.probe.interval> for a check that only connects")
		}
	} else if i := slices.IndexFunc(s.Connects, func(u URI) bool { return !s.hasTCPPort(u) }); i >= 0 {
		refuse(probePort, fmt.Sprintf("cannot be used with %s, which is not reached at a TCP port; remove it", s.Connects[i]))
	}
	if u.Check.IsPlain && !hasProbePort(n, u) {
		refuse(probeTLS, "off needs a port without TLS; add <kz:connect.probe.port>, or remove it")
	}
	if u.Probe == "" && !n.one("properties").spoilt("kz:connect.probe") {
		refuse(probeHeader, "needs a request; add <kz:connect.probe>, or remove it")
	}
	u.Check.Headers = l.probeHeaders(n, s)
}

// hasProbePort reports whether the check has its own port, even if with an error that has been reported.
func hasProbePort(n *node, u *Upstream) bool {
	return u.Check.Port != 0 || n.one("properties").spoilt(probePort)
}

// hasTCPPort reports whether the backend u of s is reached at a TCP port, and not at a socket, a pipe or a tunnel.
func (s *Service) hasTCPPort(u URI) bool {
	carrier := s.Carrier(u).URI
	return carrier.Scheme != "udp" && carrier.Scheme != "pipe" && carrier.Socket == ""
}

// probeHeaders reads kz:connect.probe.header. Messages never quote a header's value, which may be a secret.
func (l *loader) probeHeaders(n *node, s *Service) (list []Header) {
	isHost := func(h Header) bool { return strings.EqualFold(h.Name, "Host") }
	for _, c := range n.one("properties").all(probeHeader) {
		h, ok := l.headerLine(n, c, "Host: app.example.com")
		switch {
		case !ok:
		case isHost(h) && (h.Value == "" || !httpguts.ValidHostHeader(h.Value)):
			l.errorf(c.pos, "E-4", "%s: <%s> has no valid host; write a name and perhaps a port, such as Host: app.example.com", l.service(n), probeHeader)
		case isHost(h) && slices.ContainsFunc(list, isHost):
			l.errorf(c.pos, "KZ-16", "%s: <%s> sets Host a second time; remove one of the two", l.service(n), probeHeader)
		case !isHost(h) && isProtocolHeader(h.Name), s.IsGRPC() && strings.EqualFold(h.Name, "Content-Type"):
			l.errorf(c.pos, "KZ-16", "%s: <%s> cannot change %s, %s", l.service(n), probeHeader, h.Name, protocolHeaderFault)
		default:
			l.warnOfVariable(n, c, h)
			list = append(list, h)
		}
	}
	return list
}

// SetsHost reports whether kz:connect.probe.header sets the check's Host header.
func (c *HealthCheck) SetsHost() bool {
	return slices.ContainsFunc(c.Headers, func(h Header) bool { return strings.EqualFold(h.Name, "Host") })
}

// ProbeHost returns the default Host header of a health check: the one that the backend u gets from clients of c.
func ProbeHost(c *Service, u URI) string {
	if host, _ := PublicOrigin(c); host != "" && c.SendsPublicHost(u) {
		return host
	}
	return u.Authority()
}

// PublicOrigin returns the Host header that clients of c send, "" if the service accepts any, and whether they use TLS.
// Of several accepts, a secure one is preferred.
func PublicOrigin(c *Service) (host string, secure bool) {
	hostIsSecure := false
	for _, a := range c.Accepts {
		u := a.URI
		secure = secure || u.Secure()
		switch {
		case u.Raw() || u.Anywhere() || u.IsWildcard() || u.Iface != "":
		case u.Secure() && !hostIsSecure:
			host, hostIsSecure = strings.TrimSuffix(u.Authority(), ":443"), true
		case host == "":
			host = strings.TrimSuffix(u.Authority(), ":80")
		}
	}
	return host, secure
}

// checkProbeHost warns if the Host header of a pool's health check depends on the order of its services. A new service
// at the top of the file could then take down the backends of all the others.
func (d *poolDecl) checkProbeHost(l *loader) {
	prober := d.Prober()
	if o := prober.Upstream(); o.Probe == "" || o.Check.SetsHost() {
		return
	}
	for _, s := range d.Users {
		if !httpProxies.includes(s) {
			continue
		}
		for i, u := range s.Connects {
			if sent, other := ProbeHost(prober, prober.Connects[i]), ProbeHost(s, u); sent != other {
				l.warnf(d.properties.pos("kz:connect.probe"), "KZ-27", "%s: its health check sends Host: %s because service %q is its first http.proxy, but %q uses %s; "+
					"add <%s>Host: NAME</%[6]s> with a name that the backends accept", l.service(d.n), sent, prober.Name, s.Name, other, probeHeader)
				return
			}
		}
	}
}
