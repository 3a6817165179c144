package conf

import (
	"net"
	"net/url"
	"regexp"
	"strings"
)

// RedirectProperties of type http.redirect.
type RedirectProperties struct {
	Location     string `conf:"location"`
	CacheControl string // "" none
	Status       int    `conf:"status-code"`
	KeepPath     bool   `conf:"kz:keep.path"`
}

var httpRedirectType = &serviceType{
	name: "http.redirect", called: "redirect", needs: "accept properties", takes: usual,
	accepts: httpSchemes,
	properties: blockOf("http.redirect properties",
		row("location", URIValue, "", "Target URI of the redirect. A [wildcard host](hosts.md#redirects) keeps the client's subdomain, and `https://*/` its whole host").times(1, 1).breaking("S-11", ""),
		row("cache-control", Text, "", "`Cache-Control` of the response. Several elements are combined").times(0, Many),
		row("status-code", Integer, "302", "HTTP status of the response").except("308", "with `kz:keep.path`").within(300, 399).breaking("S-11", ""),
		oneOf("kz:keep.path", "off", "Append the request's path and query to `location`. If that has a path, even `/`, it replaces the accept's", means("on", true), means("off", false)),
	).with(responseRows...).inAnyOrder().fills(RedirectProperties{}),
	check: (*loader).checkRedirect,
}

func (l *loader) checkRedirect(n *node, s *Service, p settings) {
	s.Redirect.CacheControl = strings.Join(texts(n.one("properties").all("cache-control")), ",")
	if !p.has("location") {
		return
	}
	r, at := s.Redirect, p.pos("location")
	if r.KeepPath && !p.has("status-code") {
		r.Status = exceptionOf[int](p, "status-code")
	}
	if !isFieldValue(strings.TrimSpace(r.CacheControl)) {
		l.errorf(p.pos("cache-control"), "S-11", "%s: <cache-control> %q is not a header value; write it in ASCII, such as max-age=60", l.service(n), shown(r.CacheControl))
	}
	u, err := url.Parse(r.Location)
	isURI := err == nil && isFieldValue(r.Location) && !strings.Contains(r.Location, " ") && (u.Host != "" || u.Path != "")
	if isURI && net.ParseIP(u.Hostname()).IsUnspecified() {
		l.warnf(at, "S-11", "%s: <location> sends clients to %s, which stands for any host only in an accept; write the name that clients use, or * to keep it", l.service(n), u.Hostname())
	}
	switch variable := locationVariable.FindString(r.Location); {
	case variable != "" && isURI:
		l.warnf(at, "KZ-16", "%s: <location> sends %s literally, because it takes no variables; %s", l.service(n), variable, keepPathRemedy)
	case variable != "":
		l.errorf(at, "S-11", "%s: <location> %q is not a URI, because it takes no variables; %s", l.service(n), shown(r.Location), keepPathRemedy)
	case !isURI:
		l.errorf(at, "S-11", "%s: <location> %q is not a URI; write http://host/path", l.service(n), shown(r.Location))
	}
	l.checkWildcardLocation(n, s, at)
	if isURI && r.KeepPath && u.Host == "" && !absolutePath.MatchString(r.Location) {
		l.errorf(at, "S-11", "%s: <kz:keep.path> cannot append to <location> %q; write https://host/ or /path/", l.service(n), shown(r.Location))
	}
}

const keepPathRemedy = "write the target's host, as in https://www.example.com/ or https://*/ for the client's, and add <kz:keep.path>on</kz:keep.path> for the path and query"

var (
	// locationVariable matches what nginx, Caddy, Apache or HAProxy would replace. Other dollar signs are common in queries.
	locationVariable = regexp.MustCompile(`\$(request_uri|document_uri|uri|http_host|host|server_name|scheme|is_args|args|query_string|[1-9])\b|%?\{[A-Za-z][\w.]*\}|%\[[\w.()]+\]`)
	// absolutePath matches a path that no browser takes for a host.
	absolutePath = regexp.MustCompile(`^/($|[^/\\])`)
)
