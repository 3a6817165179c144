package httpproxy

import (
	"net/url"
	"strings"
)

// A rewriter turns a back end's names for itself into the gateway's. It is
// immutable.
type rewriter struct {
	location, domain, path    bool
	locations, domains, paths []Mapping

	scheme, authority, host string // of the connect URI
	base                    string // escaped path of the connect URI, ends in a slash
}

func newRewriter(o *Options, c *url.URL) rewriter {
	return rewriter{
		location: !o.KeepLocation, domain: o.RewriteCookieDomain, path: o.RewriteCookiePath,
		locations: o.LocationMappings, domains: o.CookieDomainMappings, paths: o.CookiePathMappings,
		scheme: c.Scheme, authority: authority(c.Scheme, c.Host), host: strings.ToLower(c.Hostname()), base: c.EscapedPath(),
	}
}

// cookies reports whether Set-Cookie is rewritten.
func (rw *rewriter) cookies() bool { return rw.domain || rw.path }

// mapLocation is that of the back end which has answered, or of another one that it names.
func (h *Handler) mapLocation(by *backEnd, location string, a *accept) string {
	mapped := by.mapLocation(location, a)
	for i := 0; i < len(h.backEnds) && mapped == location && !strings.HasPrefix(location, "/"); i++ {
		mapped = h.backEnds[i].mapLocation(location, a)
	}
	return mapped
}

// mapLocation replaces the connect URI at the front of a Location by the accept
// URI: an absolute one as a whole, a path-absolute one in its path.
func (rw *rewriter) mapLocation(location string, a *accept) string {
	for _, m := range rw.locations {
		if rest, ok := strings.CutPrefix(location, m.From); ok && m.From != "" {
			return m.To + rest
		}
	}
	if strings.HasPrefix(location, "/") && !strings.HasPrefix(location, "//") {
		if rw.knows(location, a) {
			return location
		}
		if rest, ok := strings.CutPrefix(location, rw.base); ok {
			return a.path + rest
		}
		return location
	}
	u, err := url.Parse(location)
	if err != nil || !strings.EqualFold(u.Scheme, rw.scheme) || authority(rw.scheme, u.Host) != rw.authority || u.User != nil {
		return location
	}
	// What follows the authority is kept as the back end wrote it.
	_, rest, _ := strings.Cut(location, "://")
	rest = rest[len(u.Host):]
	if rest == "" || rest[0] != '/' {
		rest = "/" + rest
	}
	if rw.knows(rest, a) {
		return strings.TrimSuffix(a.uri, a.path) + rest
	}
	if rest, ok := strings.CutPrefix(rest, rw.base); ok {
		return a.uri + rest
	}
	return location
}

// knows reports whether a path of the back end is one by which clients ask already, since it has been
// told below which path it is reached.
func (rw *rewriter) knows(path string, a *accept) bool {
	return !strings.HasPrefix(rw.base, a.path) && strings.HasPrefix(path+"/", a.path)
}

// mapCookie rewrites the Domain and Path attributes of one Set-Cookie value.
func (rw *rewriter) mapCookie(cookie string, a *accept) string {
	parts := strings.Split(cookie, ";")
	kept := parts[:1]
	for _, part := range parts[1:] {
		name, value, _ := strings.Cut(part, "=")
		mapped := value
		switch strings.ToLower(strings.TrimSpace(name)) {
		case "domain":
			if rw.domain {
				mapped = rw.mapDomain(strings.TrimSpace(value), a)
			}
		case "path":
			if rw.path {
				mapped = rw.mapPath(strings.TrimSpace(value), a)
			}
		default:
			kept = append(kept, part)
			continue
		}
		if mapped == value {
			kept = append(kept, part)
		} else if mapped != "" {
			kept = append(kept, name+"="+mapped)
		}
	}
	return strings.Join(kept, ";")
}

func (rw *rewriter) mapDomain(domain string, a *accept) string {
	bare := strings.TrimPrefix(domain, ".")
	for _, m := range rw.domains {
		if strings.EqualFold(bare, strings.TrimPrefix(m.From, ".")) {
			return m.To
		}
	}
	if strings.EqualFold(bare, rw.host) {
		return a.host
	}
	return domain
}

func (rw *rewriter) mapPath(path string, a *accept) string {
	for _, m := range rw.paths {
		if to, ok := replacePrefix(path, m.From, m.To); ok {
			return to
		}
	}
	if rw.knows(path, a) {
		return path
	}
	if to, ok := replacePrefix(path, rw.base, a.path); ok {
		return to
	}
	return path
}

// replacePrefix replaces from at the front of a path, when a segment ends there.
func replacePrefix(path, from, to string) (string, bool) {
	if path+"/" == from {
		path = from
	}
	rest, ok := strings.CutPrefix(path, from)
	if !ok || from == "" || rest != "" && rest[0] != '/' && !strings.HasSuffix(from, "/") {
		return "", false
	}
	if strings.HasSuffix(from, "/") && !strings.HasSuffix(to, "/") && rest != "" {
		to += "/"
	}
	return to + rest, true
}
