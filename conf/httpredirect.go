package conf

import (
	"net/url"
	"strings"
)

// RedirectProperties of type http.redirect.
type RedirectProperties struct {
	Location     string `conf:"location"`
	CacheControl string // "" none
	Status       int    `conf:"status-code"`
}

var httpRedirectType = &serviceType{
	name: "http.redirect", called: "redirect", needs: "accept properties", takes: usual,
	accepts: httpSchemes,
	properties: blockOf("http.redirect properties",
		row("location", URIValue, "", "Target URI of the redirect").times(1, 1).breaking("S-11", ""),
		row("cache-control", Text, "", "`Cache-Control` of the response. Several elements are combined").times(0, Many),
		row("status-code", Integer, "300", "HTTP status of the response").within(300, 399).breaking("S-11", ""),
	).inAnyOrder().fills(RedirectProperties{}),
	check: (*loader).checkRedirect,
}

func (l *loader) checkRedirect(n *node, s *Service, p settings) {
	s.Redirect.CacheControl = strings.Join(texts(n.one("properties").all("cache-control")), ",")
	if !p.has("location") {
		return
	}
	if u, err := url.Parse(s.Redirect.Location); err != nil || s.Redirect.Location == "" || !isFieldValue(s.Redirect.Location) || u.Host == "" && u.Path == "" {
		l.errorf(p.pos("location"), "S-11", "%s: <location> %q is not a URI; write http://host/path", l.service(n), shown(s.Redirect.Location))
	}
}
