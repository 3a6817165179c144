package conf

import (
	"slices"
	"strings"
)

// checkLoops finds connects that lead back to their own service, directly or through others. Each client would then
// open connections until none are left.
func (l *loader) checkLoops() {
	served := make(serviceIndex, len(l.cfg.Services))
	for s, a := range l.cfg.Accepts {
		if at := canonicalEndpoint(a.URI); s.Tolerated == "" && a.Bind.Pipe == "" && served[at] == nil {
			served[at] = s
		}
	}
	for _, s := range l.cfg.Services {
		for _, u := range s.Connects {
			if s.Tolerated == "" && s.dialsHostOf(u) && served.reaches(u, s, nil) {
				l.warnf(s.Pos, "KZ-22", "service %q connects to itself through %s: each client loops until connections run out; connect to the backend's own address", shown(s.Name), u)
			}
		}
	}
}

// dialsHostOf reports false for a connect URI whose host is only a name: it leads through a tunnel or to a Unix socket.
func (s *Service) dialsHostOf(u URI) bool { return !s.reverses(u) && s.SocketOf(u) == "" }

// A serviceIndex maps canonical accept URIs to their services.
type serviceIndex map[URI]*Service

// anyHost is the host of a service that accepts on all addresses.
const anyHost = ""

// canonicalEndpoint maps all URIs of one endpoint to the same value.
func canonicalEndpoint(u URI) URI {
	switch {
	case u.Anywhere():
		u.Host = anyHost
	case u.Host == "127.0.0.1" || u.Host == "::1":
		u.Host = "localhost"
	}
	u.Path, u.Query, u.Emulated = strings.TrimSuffix(u.Path, "/"), "", false
	return u
}

// lookup returns the service that handles u: the one with the longest matching path.
func (p serviceIndex) lookup(u URI) *Service {
	local := isLoopback(u) || u.Anywhere()
	u = canonicalEndpoint(u)
	if u.Host == anyHost {
		u.Host = "localhost"
	}
	for ; ; u.Path = u.Path[:strings.LastIndexByte(u.Path, '/')] {
		s := p[u]
		if s == nil && local {
			wildcard := u
			wildcard.Host = anyHost
			s = p[wildcard]
		}
		if s != nil || u.Path == "" {
			return s
		}
	}
}

// reaches reports whether a connection to u eventually arrives at the service to.
func (p serviceIndex) reaches(u URI, to *Service, seen []*Service) bool {
	next := p.lookup(u)
	if next == nil || next == to || slices.Contains(seen, next) {
		return next == to && to != nil
	}
	seen = append(seen, next)
	return slices.ContainsFunc(next.Connects, func(u URI) bool { return next.dialsHostOf(u) && p.reaches(u, to, seen) })
}
