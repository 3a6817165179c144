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

// Backends disagree about which hosts and paths are the same: to some, /ADMIN/x and /admin;v=1/x are /admin/x, and
// admin.example.com:1 is admin.example.com. The owners of a target are the routes that it belongs to in any such reading.

// Ownership is what decides whether a route owns a target that another route serves. It is immutable.
type Ownership struct {
	// Service is the same for all routes that have the same rules.
	Service string
	// Restricts says that the route has a login, or rules for networks, origins or sizes, or refuses all requests. Such a route
	// owns its paths whichever backend serves them, since two addresses may lead to one server. Any other route owns them only
	// at its own backends.
	Restricts bool
	// Backends are the addresses to which it forwards requests, sorted.
	Backends []string
	// IsForAnyHost says that the host of the accept URI is 0.0.0.0 or [::].
	IsForAnyHost bool
	// IsForSite says that the route takes WebSockets on behalf of an http.proxy. It has the site's rules, and may have more.
	IsForSite bool
	// PassedHosts are the hosts that a client can name to its backend in a forwarding header.
	PassedHosts headers.PassedHosts
}

// SharesBackend reports whether both lead to one address. Either may be nil.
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

// MaxOwners bounds the owners of one request, each of which may ask a login server.
const MaxOwners = 16

var errAmbiguous = http1.NewStatusError(http.StatusBadRequest, errors.New("the host or the path can be read in too many ways"))

// findOwners sets Owners, if the route passes the path on.
func (t *Target[R]) findOwners() {
	r := &t.traits
	switch {
	case t.Place == PlaceSite && !t.IsHandshake, t.Place == PlaceBalancer && len(t.Subpath()) > 0:
		t.kind = KindHTTP
	case t.Place == PlaceSite, t.Place == PlaceHandshake && len(t.Subpath()) > 0:
		t.kind = KindWebSocket
	case r.Forwards && (t.Place == PlaceHandshake || t.Place == PlaceEmulation || t.Place == PlaceEvents):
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
		t.Place, t.Fault = PlaceMalformed, errAmbiguous
	}
}

func (t *Target[R]) location() location {
	lacksHost := t.head.Minor == 0 && t.head.Count("Host") == 0
	return location{t.Authority, t.otherHosts, t.Resource, t.kind, t.Below, lacksHost || len(t.Authority) == 0}
}

// A location is all that decides on the owners of a request.
type location struct {
	authority  []byte
	otherHosts hostList
	path       []byte
	kind       Kind
	below      []byte // see [Target]; a reload does not know it
	lacksHost  bool   // so the backend chooses its default site
}

// appendOwners appends the owners of a request that the route with the traits own serves. found is the route of the location
// as it is written, and may be none.
func (r *Routes[R]) appendOwners(dst []R, own *Traits, found R, at *location) (_ []R, ok bool) {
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
	if (own.IsSite || own.IsEvents) && at.kind == KindWebSocket { // client or backend may take it for an ordinary request
		s.kinds = []Kind{KindWebSocket, KindHTTP}
		s.list, ok = r.AppendOwners(s.list, found, at.authority, at.path, KindHTTP)
		s.ok = s.ok && ok
	}
	s.keep(0, HostSent)
	paths := [][]byte{at.path}
	if shortPath != nil {
		paths = append(paths, shortPath)
		s.addAt(appendHost(nil, hostInPath), shortPath, HostMentioned)
	}
	accept := found.Traits().Path
	if bytes.IndexByte(at.below, '%') >= 0 { // to a backend that does not decode, /admin/%68elp is no exception to /admin
		paths = append(paths, append([]byte(accept), at.below...))
	}
	if hasDoubleSlash { // nor is /admin//help to one that does not merge slashes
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

// anyHost is no accept's name.
var anyHost = []byte("*")

// cutHost splits a path such as //example.com/x as URL parsers do. The path is that of an accept and what the client has sent
// behind it. rest is nil unless it begins with two slashes.
func cutHost(accept string, below []byte) (host, rest []byte) {
	const slashes = `/\`
	if accept != "/" || len(below) == 0 || below[0] != '/' && below[0] != '\\' {
		return nil, nil
	}
	host = bytes.TrimLeft(below, slashes)
	if i := bytes.IndexAny(host, slashes); i >= 0 {
		return host[:i], host[i:]
	}
	return host, slash
}

// An ownerSet has one route of each service that owns a request, except the service that serves it.
type ownerSet[R Route] struct {
	routes *Routes[R]
	own    *Ownership // may be nil
	found  R
	kinds  []Kind
	list   []R
	ok     bool // they are not too many
}

// addAt adds the owners at another host or path.
func (s *ownerSet[R]) addAt(host, path []byte, role HostRole) {
	for _, kind := range s.kinds {
		if start := len(s.list); s.ok && s.own != nil {
			s.list, s.ok = s.routes.AppendOwnersAt(s.list, s.found, host, path, kind, role)
			s.keep(start, role)
		}
	}
}

// keep filters list[start:]. A host that is merely mentioned has owners only at the same backend, because applications pass
// forwarding headers on when they call each other.
func (s *ownerSet[R]) keep(start int, role HostRole) {
	kept := s.list[:start]
	for _, route := range s.list[start:] {
		o := route.Traits().Ownership
		if o == nil || s.own != nil && o.Service == s.own.Service || !o.SharesBackend(s.own) && (role == HostMentioned || !o.Restricts) {
			continue
		}
		switch i := slices.IndexFunc(kept, func(other R) bool { return other.Traits().Service == o.Service }); {
		case i < 0:
			kept = append(kept, route)
		case o.IsForSite:
			kept[i] = route
		}
	}
	s.list, s.ok = kept, s.ok && len(kept) <= MaxOwners
}

// Again resolves the target of an open conversation by the routes of a new configuration. It returns the route that a new
// request would find, which may be none, and the owners of the target if own goes on serving it. own may be none.
func (r *Routes[R]) Again(target session.Target, kind Kind, own R) (found R, owners []R) {
	at := locationOf(target, kind)
	found, _ = r.Route(at.authority, at.path, kind)
	var none R
	var traits Traits
	if own != none {
		if traits = own.Traits(); !traits.IsSite && !traits.Forwards && traits.Subpaths == nil {
			return found, nil
		}
		if traits.IsEvents { // its backend has got a handshake
			at.kind = KindWebSocket
		}
	}
	owners, _ = r.appendOwners(nil, &traits, found, &at)
	return found, owners
}

// locationOf is the reverse of [Target.Append].
func locationOf(target session.Target, kind Kind) location {
	hosts, path := target.Split()
	authority, _, _ := bytes.Cut(hosts, []byte{' '})
	return location{authority: authority, otherHosts: hosts[len(authority):], path: path, kind: kind, lacksHost: len(authority) == 0}
}
