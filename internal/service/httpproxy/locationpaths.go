package httpproxy

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// With accept /app/ and connect /, two kinds of absolute Location are ambiguous:
//
//	                           as the backend's path   as the client's path
//	http://BACKEND/app/login   /app/app/login          /app/login
//	http://PUBLIC/sso/login    /app/sso/login          /sso/login
//
// kz:location.paths chooses a column, or leaves the choice to the hints of each request.

// LocationHints are the facts about a request that help to rewrite an ambiguous Location in its response. They are part
// of a [RequestSnapshot].
type LocationHints struct {
	Proxied  bool   // The request came through a proxy, which may serve other paths of the public host.
	Prefixed bool   // A proxy in front has stripped a path prefix.
	Root     bool   // The request is for the path of the accept URI itself.
	Twin     uint32 // Twin is a digest of the request's URL with the trailing slash toggled; see twinDigest.
}

// hintsOf returns the hints for rewriting the Location in the response to r. It skips the work unless the request is
// for the accept path itself, or the service maps paths.
func (s *acceptHandler) hintsOf(req *session.Request, r *http1.Request) (hints LocationHints) {
	hints.Root = len(req.Subpath) == 0
	if hints.Root || s.accept.isMapped {
		hints.Twin = twinDigest(req.Subpath, r.RawQuery)
	}
	if s.accept.isMapped {
		hints.Proxied, hints.Prefixed = s.cameThroughProxy(req, r), req.ClaimsPrefix || r.Count(headers.ForwardedPrefix) > 0
	}
	return hints
}

// cameThroughProxy reports whether r shows signs of an HTTP proxy. That proxy need not be trusted: a client that forges
// them changes only its own redirect.
func (s *acceptHandler) cameThroughProxy(req *session.Request, r *http1.Request) bool {
	relayed := s.relayed(r)
	switch {
	case relayed && s.h.o.BehindProxies: // The relaying member has replaced the proxy's headers.
		return true
	case !relayed && (req.ClaimsProxy || isFromTrustedProxy(req.Client)):
		return true
	case r.Minor == 0: // A bare proxy_pass in nginx adds no header, but uses HTTP/1.0.
		return true
	}
	return slices.ContainsFunc(r.Headers(), func(f http1.Field) bool {
		isFromMember := relayed && headers.InRelay.Replaces(f.Name)
		return headers.IsForwarding(f.Name) && !isFromMember || http1.IsOneOf(f.Name, "Via", "X-Real-IP")
	})
}

// isBackendPath reports whether the path of an ambiguous Location is in the backend's URL space, and so has to be
// mapped. namesPublicHost says that the Location names the public host rather than the backend. A redirect that only
// adds or removes the request's trailing slash is always mapped.
func (rw *rewriter) isBackendPath(path string, namesPublicHost bool, a *accept, hints LocationHints) bool {
	subpath, isBelow := strings.CutPrefix(path, rw.base)
	switch {
	case rw.locationPaths != mode.AutoPaths:
		return rw.locationPaths == mode.BackendPaths
	case a.root != a.path || rw.root != rw.base: // For compatibility, always map the path if the accept or connect path has no trailing slash.
		return true
	case isBelow && hints.isTwin(subpath):
		return true
	}
	// Map a Location that names the public host, unless a proxy in front may serve that path itself. Behind a proxy,
	// only a connect path other than "/" shows that the path is the backend's, and only if the proxy stripped no
	// prefix.
	return namesPublicHost && (!hints.Proxied || rw.base != "/" && !hints.Prefixed)
}
