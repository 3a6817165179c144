package resolve

import (
	"bytes"
	"errors"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// Backends disagree about which hosts and paths are equal: some treat /ADMIN/x and /admin;v=1/x as /admin/x, and
// admin.example.com:1 as admin.example.com. The owners of a target are the other routes that it matches under any such
// normalization.

// Ownership decides whether a route's access rules also apply to requests that match another route. For example, a
// request for /ADMIN matches the route /, but must pass the login of /admin, because the backend may ignore case. It is
// immutable.
type Ownership struct {
	// Service identifies the route's service. Routes with the same value have the same rules.
	Service string
	// Restricts is set if the route requires a login, limits networks, origins or sizes, or refuses all requests. Its
	// rules then protect its paths at every backend, since two addresses may lead to one server. Otherwise they apply
	// only at its own backends.
	Restricts bool
	// HasOwnCAs is set if the route verifies client certificates, and another route does so against other CAs.
	HasOwnCAs bool
	// Backends are the sorted addresses to which the route forwards requests.
	Backends []string
	// IsForAnyHost is set if the host of the accept URI is 0.0.0.0 or [::].
	IsForAnyHost bool
	// IsForHTTPProxy is set if the route handles the WebSockets of an http.proxy service. It has that service's rules,
	// and may have more.
	IsForHTTPProxy bool
	// PassedHosts says which hosts in a client's forwarding headers reach the route's backend.
	PassedHosts headers.PassedHosts
}

// SharesBackend reports whether the two routes have a backend address in common. Either may be nil.
func (o *Ownership) SharesBackend(other *Ownership) bool {
	if o == nil || other == nil {
		return false
	}
	few, many := o.Backends, other.Backends
	if len(few) > len(many) {
		few, many = many, few
	}
	return slices.ContainsFunc(few, func(addr string) bool {
		_, found := slices.BinarySearch(many, addr)
		return found
	})
}

// MaxOwners bounds the other routes whose rules apply to one request, because each may ask a login server.
const MaxOwners = 16

var errAmbiguous = http1.NewStatusError(http.StatusBadRequest, errors.New("the host or the path can be read in too many ways"))

// findOwners sets t.Owners to the other routes that a backend could match the URL to, for example by ignoring case. It
// does nothing unless the serving route passes the path on.
func (t *Target[R]) findOwners() {
	r := &t.criteria
	switch {
	case t.Endpoint == EndpointHandler && !t.IsHandshake, t.Endpoint == EndpointBalancer && len(t.Subpath()) > 0:
		t.kind = KindHTTP
	case t.Endpoint == EndpointHandler, t.Endpoint == EndpointHandshake && len(t.Subpath()) > 0:
		t.kind = KindWebSocket
	case !r.Forwards:
		return
	case t.Endpoint == EndpointHandshake, t.Endpoint == EndpointEmulation, t.Endpoint == EndpointEvents:
		t.kind = KindWebSocket
	default:
		return
	}
	ok := t.listOtherHosts()
	if ok {
		at := t.location()
		t.Owners, ok = t.routes.appendOwners(t.Owners[:0], r, t.found, &at)
	}
	if !ok {
		t.Endpoint, t.Fault = EndpointMalformed, errAmbiguous
	}
}

func (t *Target[R]) location() location {
	lacksHost := t.head.Minor == 0 && t.head.Count("Host") == 0
	return location{t.Authority, t.otherHosts, t.Resource, t.kind, t.Below, lacksHost || len(t.Authority) == 0}
}

// A location holds the parts of a request's URL that determine which other routes a backend could match it to.
type location struct {
	authority  []byte
	otherHosts hostList
	path       []byte
	kind       Kind
	// below is the escaped path after the route's prefix. It is unknown when a reload routes a session again.
	below     []byte
	lacksHost bool // The request has no host, so the backend will choose its default virtual host.
}

// appendOwners appends the other routes that a backend could match the location to. own describes the route that
// serves the request. found is the route that matches the location literally, or the zero value. It reports false if
// there are too many.
func (r *Routes[R]) appendOwners(dst []R, own *MatchCriteria, found R, at *location) (_ []R, ok bool) {
	var none R
	if found == none {
		return dst, true
	}
	dst, ok = r.AppendOwners(dst, found, at.authority, at.path, at.kind)
	hostInPath, shortPath := cutHost(own.Path, at.below)
	hasDoubleSlash := bytes.Contains(at.below, []byte("//"))
	if len(dst) == 0 && len(at.otherHosts) == 0 && !at.lacksHost && shortPath == nil && !hasDoubleSlash {
		return dst, ok
	}
	s := ownerSet[R]{routes: r, own: own.Ownership, found: found, kinds: []Kind{at.kind}, list: dst, ok: ok}
	servesHTTP := own.HasHandler || own.IsEvents
	if servesHTTP && at.kind == KindWebSocket { // The client or the backend may treat the handshake as an ordinary request.
		s.kinds = []Kind{KindWebSocket, KindHTTP}
		s.list, ok = r.AppendOwners(s.list, found, at.authority, at.path, KindHTTP)
		s.ok = s.ok && ok
	}
	s.filter(0, HostSent)
	paths := [][]byte{at.path}
	if shortPath != nil {
		paths = append(paths, shortPath)
		s.addAt(appendHost(nil, hostInPath), shortPath, HostMentioned)
	}
	accept := found.MatchCriteria().Path
	if bytes.IndexByte(at.below, '%') >= 0 {
		// Also check the escaped path. A backend that does not decode paths takes /admin/%68elp for a page of /admin,
		// and not for /admin/help.
		paths = append(paths, append([]byte(accept), at.below...))
	}
	if hasDoubleSlash { // A backend that does not merge slashes takes /admin//help for a page of /admin.
		paths = append(paths, appendDecoded([]byte(accept), at.below))
	}
	for i, path := range paths {
		if i > 0 {
			s.addAt(at.authority, path, HostSent)
		}
		if at.lacksHost {
			s.addAt(anyHost, path, HostMentioned)
		}
		for host, role := range at.otherHosts.all {
			s.addAt(host, path, role)
		}
	}
	return s.list, s.ok
}

func appendDecoded(dst, raw []byte) []byte {
	for len(raw) > 0 {
		c, n := http1.ReadAgain(raw)
		dst, raw = append(dst, c), raw[n:]
	}
	return dst
}

// anyHost stands in for a missing host in a lookup. No accept URI has this name.
var anyHost = []byte("*")

// cutHost splits a path such as //example.com/x into a host and a path, as URL parsers do. The path is accept followed
// by below. Both results are nil unless it begins with two slashes.
func cutHost(accept string, below []byte) (host, rest []byte) {
	const slashes = `/\`
	if accept != "/" || len(below) == 0 {
		return nil, nil
	}
	if below[0] != '/' && below[0] != '\\' {
		return nil, nil
	}
	host = bytes.TrimLeft(below, slashes)
	if i := bytes.IndexAny(host, slashes); i >= 0 {
		return host[:i], host[i:]
	}
	return host, slash
}

// An ownerSet collects the other routes whose access rules a request has to pass, because a backend could match its URL
// to them. It holds one route per service, and none of the serving service.
type ownerSet[R Route] struct {
	routes *Routes[R]
	own    *Ownership // own describes the route that serves the request. It may be nil.
	found  R
	kinds  []Kind
	list   []R
	ok     bool // ok becomes false when the URL could match too many routes to check.
}

// addAt adds the routes that the request would match if a backend read its URL as host and path.
func (s *ownerSet[R]) addAt(host, path []byte, role HostRole) {
	for _, kind := range s.kinds {
		if start := len(s.list); s.ok && s.own != nil {
			s.list, s.ok = s.routes.AppendOwnersAt(s.list, s.found, host, path, kind, role)
			s.filter(start, role)
		}
	}
}

// filter removes duplicates and routes whose rules do not apply from list[start:]. A host that appears only in a
// forwarding header counts only for routes with the same backend, because applications pass such headers on when they
// call each other.
func (s *ownerSet[R]) filter(start int, role HostRole) {
	filtered := s.list[:start]
	for _, route := range s.list[start:] {
		o := route.MatchCriteria().Ownership
		isOwnService := o != nil && s.own != nil && o.Service == s.own.Service
		if o == nil || isOwnService {
			continue
		}
		ownsAtAnyBackend := o.Restricts && role != HostMentioned
		if !ownsAtAnyBackend && !o.SharesBackend(s.own) {
			continue
		}
		switch i := slices.IndexFunc(filtered, func(other R) bool { return other.MatchCriteria().Service == o.Service }); {
		case i < 0:
			filtered = append(filtered, route)
		case o.IsForHTTPProxy:
			filtered[i] = route
		}
	}
	s.list, s.ok = filtered, s.ok && len(filtered) <= MaxOwners
}

// Reroute routes the target of an open session again after a reload. It returns the route that a new request would
// match, and the other routes whose rules apply if own keeps serving the session. Both found and own may be the zero
// value.
func (r *Routes[R]) Reroute(target session.Target, kind Kind, own R) (found R, owners []R) {
	at := locationOf(target, kind)
	found, _ = r.Route(at.authority, at.path, kind)
	var none R
	var criteria MatchCriteria
	if own != none {
		criteria = own.MatchCriteria()
		if !criteria.HasHandler && !criteria.Forwards && criteria.Subpaths == nil {
			return found, nil
		}
		if criteria.IsEvents { // The backend of an event stream has received a WebSocket handshake.
			at.kind = KindWebSocket
		}
	}
	owners, _ = r.appendOwners(nil, &criteria, found, &at)
	return found, owners
}

// locationOf decodes a target that [Target.Append] has encoded.
func locationOf(target session.Target, kind Kind) location {
	hosts, path := target.Split()
	authority, _, _ := bytes.Cut(hosts, []byte{' '})
	return location{authority: authority, otherHosts: hosts[len(authority):], path: path, kind: kind, lacksHost: len(authority) == 0}
}
