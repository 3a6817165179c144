package conf

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// grpcSchemes are those of backends that speak HTTP/2: in cleartext, and over TLS.
var grpcSchemes = []string{"grpc", "grpcs"}

// IsGRPC reports whether u is the URI of a gRPC backend.
func (u URI) IsGRPC() bool { return slices.Contains(grpcSchemes, u.Scheme) }

// IsGRPC reports whether s is an http.proxy with gRPC backends.
func (s *Service) IsGRPC() bool {
	return s.HTTPProxy != nil && slices.ContainsFunc(s.Connects, URI.IsGRPC)
}

var (
	pingIntervalRow = row("kz:grpc.ping.interval", Interval, "0", "How long a backend may be silent during a call before it gets a [keepalive ping](grpc.md#keepalive-pings). By default, gRPC servers permit no less than 5 minutes. 0 disables pings").
			on(scope{name: "gRPC backends", includes: (*Service).IsGRPC})
	pingTimeoutRow = row("kz:grpc.ping.timeout", Interval, "20 s", "Timeout for the response to a keepalive ping").zeroIsDefault().
			on(needing("kz:grpc.ping.interval", "set that, or remove it", func(s *Service) bool { return s.HTTPProxy.PingInterval > 0 }))
)

// GRPCHealth is the value of kz:connect.probe that selects gRPC's health checking protocol. A colon and the name of a
// service may follow.
const GRPCHealth = "grpc.health.v1"

var grpcProbe = regexp.MustCompile(`^` + regexp.QuoteMeta(GRPCHealth) + `(:[!-~]+)?$`)

// ParseGRPCProbe returns the service that a value of kz:connect.probe asks about, which is "" for the whole server.
func ParseGRPCProbe(probe string) (service string, ok bool) {
	_, service, _ = strings.Cut(probe, ":")
	return service, grpcProbe.MatchString(probe)
}

// checkGRPC finds what does not fit gRPC backends, and turns off the defaults that would end or change a stream.
func (l *loader) checkGRPC(n *node, s *Service, p settings) {
	l.checkGRPCConnects(n, s)
	x, accept, connect := s.HTTPProxy, settingsOf(acceptBlock, n.one("accept-options")), settingsOf(connectBlock, n.one("connect-options"))
	for _, o := range []struct {
		in     settings
		tag    string
		isOn   bool
		reason string
	}{
		{accept, "kz:compression", s.AcceptOptions.HTTPCompression, "gRPC compresses its own messages"},
		{connect, "http.maximum.redirects", s.ConnectOptions.MaximumRedirects > 0, "gRPC has no redirects"},
		{p, "location-mapping", len(x.Locations) > 0, "gRPC has no redirects"},
		{p, "kz:handover", x.Handover != mode.NoHandover, "only WebSockets are handed over"},
		{p, "kz:client.grace", x.Resume.Grace > 0, "only WebSockets and event streams are resumed"},
	} {
		if o.isOn && o.in.has(o.tag) {
			l.errorf(o.in.pos(o.tag), "KZ-16", "%s: <%s> cannot be used with a gRPC backend, because %s; remove it", l.service(n), o.tag, o.reason)
		}
	}
	s.AcceptOptions.HTTPCompression, s.ConnectOptions.MaximumRedirects = false, 0
	if !accept.has("kz:request.body.max") { // it counts all messages of a stream together
		s.AcceptOptions.BodyMax = 0
	}
	if !p.has("kz:response.timeout") { // servers send their headers with the first message, which may take hours
		x.ResponseTimeout = 0
	}
}

func (l *loader) checkGRPCConnects(n *node, s *Service) {
	for _, c := range n.all("connect") {
		switch u, err := l.parseConnect(c.text, l.typeOf(n)); {
		case err != nil || !slices.Contains(s.Connects, u):
		case !u.IsGRPC():
			l.errorf(c.pos, "KZ-16", "%s: connect %s cannot share requests with gRPC backends; write grpc:// or grpcs://, or move it to a service with another path", l.service(n), u)
		case u.Path != "/":
			l.errorf(c.pos, "U-5", "%s: connect %s has a path, but a gRPC backend gets the path of each call unchanged; remove it", l.service(n), u)
		case s.reverses(u):
			l.errorf(c.pos, "KZ-23", "%s: connect %s cannot go through a reverse tunnel; pass the connection through a proxy from tcp:// to tcp://", l.service(n), u)
		}
	}
}

func (l *loader) checkGRPCProbe(n *node, p settings, probe string) {
	if _, ok := ParseGRPCProbe(probe); !ok {
		l.errorf(p.pos("kz:connect.probe"), "E-4", "%s: <kz:connect.probe> %q is not a health check for a gRPC backend; write %s, or %[3]s:SERVICE", l.service(n), shown(probe), GRPCHealth)
	}
}
