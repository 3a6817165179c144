package conf

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// ForwardAuth has an authentication server judge each request of a service.
type ForwardAuth struct {
	Server  URI           // zero if the service has none; then only Headers may be set
	Headers []string      // go from its 2xx response to the backend, and never from a client
	Users   []string      // the first of these headers that its response has names the user
	Timeout time.Duration // for connecting, and again for the response

	hasTimeout bool // Timeout is written, and is not just the default
}

// IsOn reports whether requests are checked.
func (f *ForwardAuth) IsOn() bool { return f.Server != URI{} }

const (
	forwardAuthURL     = "kz:forward.auth"
	forwardAuthHeaders = "kz:forward.auth.headers"
	forwardAuthUser    = "kz:forward.auth.user"
	forwardAuthTimeout = "kz:forward.auth.timeout"
)

var forwardAuthServices = needing(forwardAuthURL, "add that, or remove it", func(s *Service) bool { return s.ForwardAuth.IsOn() })

var forwardAuthRows = []Entry{
	row("kz:forward.auth", Name, "off", "URL of the server that admits or refuses each request by [forward authentication](forward-auth.md), such as `http://127.0.0.1:4180/`. `off` exempts a service from `service-defaults`").withKeywords("off").perHost(),
	row("kz:forward.auth.headers", CSV, "none", "Headers that go from its 2xx response to the backend, such as `Remote-User,Remote-Groups`. Clients cannot spoof them").each(headerNamesFault),
	row("kz:forward.auth.user", CSV, "Remote-User,X-Auth-Request-User,X-Authentik-Username,X-Forwarded-User", "Headers of its 2xx response, of which the first that is present names the user").each(headerNamesFault).on(forwardAuthServices),
	row("kz:forward.auth.timeout", Interval, "30 s", "Timeout for connecting to it, and for its response. The client then gets 503").zeroIsDefault().on(forwardAuthServices),
}

func headerNamesFault(items []string, e *Entry) string {
	for _, name := range items {
		if !httpguts.ValidHeaderFieldName(name) || strings.Contains(name, "*") {
			return fmt.Sprintf("%q in <%s> is not a header name; write whole names with commas between them, such as Remote-User,Remote-Groups", shown(name), e.Name)
		}
	}
	return ""
}

// ParseAuthServer parses the URL of an authentication server. A relative path of a Unix socket begins at dir.
func ParseAuthServer(text, dir string) (URI, error) {
	u, err := ParseBackend(SocketURI("http", text), dir)
	if err == nil && !slices.Contains(httpSchemes, u.Scheme) {
		return URI{}, fmt.Errorf("%s is not an http or https URL; write one such as http://127.0.0.1:4180/", shown(text))
	}
	return u, err
}

// resolveForwardAuth reads the options of a service whose accepts are known.
func (l *loader) resolveForwardAuth(n *node, s *Service) {
	o, f := l.acceptSettings(n), &s.ForwardAuth
	names, _ := parseCSV(o.text(forwardAuthHeaders))
	for _, name := range names {
		l.warnOfKeywordAsName(o.node(forwardAuthHeaders), name, none)
		if name != none && l.checkHeaderName(n, o.node(forwardAuthHeaders), name, nil) {
			f.Headers = append(f.Headers, name)
		}
	}
	if o.text(forwardAuthURL) == "off" || s.Type == ReverseType { // inner gateways have keys
		return
	}
	at := o.pos(forwardAuthURL)
	server, err := ParseAuthServer(o.text(forwardAuthURL), l.cfg.Dir)
	if err != nil {
		l.errorf(at, "U-1", "%s: <%s> %v", l.service(n), forwardAuthURL, err)
		return
	}
	if i := slices.IndexFunc(s.Accepts, func(a *Accept) bool { return a.URI.Raw() }); i >= 0 {
		l.errorf(at, "KZ-11", "%s: <%s> cannot protect %s, whose clients send no HTTP request; give that accept a service with <%s>off</%[4]s>",
			l.service(n), forwardAuthURL, s.Accepts[i].URI, forwardAuthURL)
	}
	f.Server = server
	f.Users, _ = parseCSV(o.text(forwardAuthUser))
	f.Timeout, _ = o.value(forwardAuthTimeout).(time.Duration)
	if f.hasTimeout = f.Timeout > 0; !f.hasTimeout {
		f.Timeout, _ = parseInterval(acceptBlock.row(forwardAuthTimeout).Default)
	}
	if !s.Protected {
		s.ProtectedAt = at
	}
}

// checkForwardAuthHeaders keeps clients from sending the listed headers through a service that is exempt from the
// check, and may have the same backend as others. Credentials pass, since a backend verifies those itself.
func (l *loader) checkForwardAuthHeaders(n *node, s *Service, o *HeaderOptions) {
	f := &s.ForwardAuth
	for _, name := range f.Headers {
		if folded := foldHeader(name); !f.IsOn() && folded != "authorization" && folded != "cookie" {
			o.Request.Remove = append(o.Request.Remove, name)
		}
	}
	if f.IsOn() && len(f.Headers) > 0 && !s.ConnectOptions.ClientRequest && webSocketProxies.includes(s) {
		l.warnf(l.acceptSettings(n).pos(forwardAuthHeaders), "KZ-16", "%s: <%s> do not reach a WebSocket backend that gets no header of the client; add <kz:connect.request>client</kz:connect.request>",
			l.service(n), forwardAuthHeaders)
	}
}

// Authenticates reports whether the clients of s log in, at a realm or at an authentication server.
func (s *Service) Authenticates() bool { return s.Protected || s.ForwardAuth.IsOn() }

// AsService returns an http.proxy without accepts whose backend is the authentication server, less the query of its
// URL. It has the default options, and none of those that a service has for its own backends.
func (f *ForwardAuth) AsService() *Service {
	server := f.Server
	server.Query = ""
	s := &Service{Name: forwardAuthURL, Type: httpProxyType.name, Connects: []URI{server}, Properties: Properties{HTTPProxy: new(HTTPProxyProperties)}}
	settingsOf(connectBlock).fill(&s.ConnectOptions)
	p := s.HTTPProxy
	settingsOf(httpProxyType.properties).fill(p)
	p.RewriteLocation, p.ConnectTimeout, p.ResponseTimeout = false, f.Timeout, f.Timeout
	p.hasConnectTimeout = f.hasTimeout
	return s
}
