package httpproxy

import (
	"bytes"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// A rewriter maps a backend's URLs, cookie domains and cookie paths to the gateway's public ones. It is immutable.
type rewriter struct {
	location, domain, path    bool
	locations, domains, paths []Mapping
	fixed                     []http1.Field // fixed has the headers that are added to every request.
	prefixHeader              string        // prefixHeader is the header name from kz:prefix.header.
	locationPaths             mode.LocationPaths

	scheme, authority, host string // These are the parts of the connect URI.
	base                    string // base is the escaped path of the connect URI, and ends in a slash.
	root                    string // root is the same path as configured, so it may lack the slash.
	isGRPC                  bool
}

func newRewriter(o *Options, c *url.URL) rewriter {
	rw := rewriter{
		location: !o.KeepLocation, domain: o.RewriteCookieDomain, path: o.RewriteCookiePath,
		locations: o.LocationMappings, domains: o.CookieDomainMappings, paths: o.CookiePathMappings, fixed: o.Request.Added(headers.Login{}),
		scheme: c.Scheme, authority: authority(c.Scheme, c.Host), host: strings.ToLower(c.Hostname()),
		base: withSlash(c.EscapedPath()), root: c.EscapedPath(), locationPaths: o.LocationPaths, isGRPC: isGRPCBackend(c),
	}
	if o.Request != nil {
		rw.prefixHeader = o.Request.Prefix
	}
	return rw
}

// rewritesCookies reports whether Set-Cookie is rewritten.
func (rw *rewriter) rewritesCookies() bool { return rw.domain || rw.path }

// mapLocation rewrites a Location sent by the backend by. It tries that backend's rules first, and then those of the
// other backends, which the Location may name. public is the client's host if that was forwarded, and otherwise empty.
func (h *Handler) mapLocation(by *backend, location string, a *accept, public string, hints LocationHints) string {
	mapped := by.mapLocation(location, a, hints)
	for i := 0; i < len(h.backends) && mapped == location && !isPathAbsolute(location); i++ {
		mapped = h.backends[i].mapLocation(location, a, hints)
	}
	if mapped == location && public != "" {
		return by.mapPublicLocation(location, a, public, hints)
	}
	return mapped
}

// mapLocation replaces the connect URI at the front of a Location by the accept
// URI: an absolute one as a whole, a path-absolute one in its path.
func (rw *rewriter) mapLocation(location string, a *accept, hints LocationHints) string {
	if mapped, ok := rw.applyMappings(location); ok {
		return mapped
	}
	if isPathAbsolute(location) {
		if mapped, ok := rw.replacePath(location, a.root, a.path); ok && !rw.hasAcceptPrefix(location, a) {
			return mapped
		}
		return location
	}
	if strings.HasPrefix(location, "//") {
		return rw.mapWithScheme(location, func(whole string) string { return rw.mapLocation(whole, a, hints) })
	}
	u, path, ok := splitLocation(location)
	if !ok || u.Scheme != rw.scheme || authority(rw.scheme, u.Host) != rw.authority {
		return location
	}
	if rw.hasAcceptPrefix(path, a) && (rw.sendsPrefix(a) || !rw.isBackendPath(path, false, a, hints)) {
		return a.origin() + path
	}
	if mapped, ok := rw.replacePath(path, a.root, a.path); ok {
		return a.origin() + mapped
	}
	if rw.hasAcceptPrefix(path, a) { // The path is outside the connect URI, so it is already a public path.
		return a.origin() + path
	}
	return location
}

// mapPublicLocation maps the path of a Location that names the public host. A Location that already leads to one of the
// gateway's accept URIs is unchanged: the backend knows its prefix, or redirects to another service.
func (rw *rewriter) mapPublicLocation(location string, a *accept, public string, hints LocationHints) string {
	if _, isMapped := rw.applyMappings(location); !isMapped && strings.HasPrefix(location, "//") {
		return rw.mapWithScheme(location, func(whole string) string { return rw.mapPublicLocation(whole, a, public, hints) })
	}
	u, path, ok := splitLocation(location)
	if _, isMapped := rw.applyMappings(location); isMapped || !ok || authority(u.Scheme, u.Host) != authority(u.Scheme, public) {
		return location
	}
	mapped, ok := rw.replacePath(path, a.root, a.path)
	leadsToNeighbor := a.neighbors != nil && slices.ContainsFunc(a.neighbors(path), func(neighbor string) bool {
		return len(neighbor) >= len(rw.root) && isAtOrBelow(path, neighbor)
	})
	if !ok || leadsToNeighbor || rw.hasAcceptPrefix(path, a) || rw.sendsFixedPrefix(a) || !rw.isBackendPath(path, true, a, hints) {
		return location
	}
	return u.Scheme + "://" + u.Host + mapped
}

func isPathAbsolute(location string) bool {
	return strings.HasPrefix(location, "/") && !strings.HasPrefix(location, "//")
}

// mapWithScheme maps a Location that begins with "//" as one with the backend's scheme. If that leads to the gateway,
// the result has no scheme either, since the client knows better which one it uses.
func (rw *rewriter) mapWithScheme(location string, mapWhole func(string) string) string {
	whole := rw.scheme + ":" + location
	if mapped, ok := rw.applyMappings(whole); ok {
		return mapped
	}
	_, mapped, _ := strings.Cut(mapWhole(whole), ":")
	return mapped
}

// applyMappings applies the first location-mapping that fits, and reports whether there is one.
func (rw *rewriter) applyMappings(location string) (string, bool) {
	for _, m := range rw.locations {
		if rest, ok := strings.CutPrefix(location, m.From); ok && m.From != "" {
			return m.To + rest, true
		}
	}
	return location, false
}

// splitLocation parses an http or https URL without user information. path is all that follows the authority, as the
// backend wrote it, and begins with a slash. It is not parsed, since browsers take more than net/url does, such as a
// bare %.
func splitLocation(location string) (u *url.URL, path string, ok bool) {
	scheme, rest, _ := strings.Cut(location, "://")
	end := strings.IndexAny(rest+"/", "/?#")
	u, err := url.Parse(scheme + "://" + rest[:end])
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil {
		return nil, "", false
	}
	return u, "/" + strings.TrimPrefix(rest[end:], "/"), true
}

// hasAcceptPrefix reports whether a path from the backend already begins with the accept path that the gateway strips,
// as it does if the backend is configured with that prefix.
func (rw *rewriter) hasAcceptPrefix(path string, a *accept) bool {
	return !strings.HasPrefix(rw.base, a.path) && isAtOrBelow(path, a.path)
}

// sendsPrefix reports whether a request header, such as X-Forwarded-Prefix, tells the backend the path of a.
func (rw *rewriter) sendsPrefix(a *accept) bool {
	return rw.prefixHeader != "" && rw.strippedPrefix(a) != "" || rw.sendsFixedPrefix(a)
}

// sendsFixedPrefix reports whether a configured request header has the accept path as its value, which shows that the
// backend knows its prefix. kz:prefix.header does not show this, because kzfast run sets it for any backend.
func (rw *rewriter) sendsFixedPrefix(a *accept) bool {
	prefix := []byte(strings.TrimSuffix(a.path, "/"))
	return len(prefix) > 0 && slices.ContainsFunc(rw.fixed, func(f http1.Field) bool {
		return bytes.HasSuffix(bytes.TrimSuffix(f.Value, []byte("/")), prefix)
	})
}

// mapCookie rewrites the Domain and Path attributes of one Set-Cookie value.
func (rw *rewriter) mapCookie(cookie string, a *accept) string {
	parts := strings.Split(cookie, ";")
	out := parts[:1]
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
			out = append(out, part)
			continue
		}
		if mapped == value {
			out = append(out, part)
		} else if mapped != "" {
			out = append(out, name+"="+mapped)
		}
	}
	return strings.Join(out, ";")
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
	if rw.hasAcceptPrefix(path, a) {
		return path
	}
	if to, ok := replacePrefix(path, rw.base, a.root); ok {
		return to
	}
	return path
}

// replacePrefix replaces the prefix from of path with to, and reports whether it matched at a segment boundary.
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
