package accept

import (
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// An Index answers queries about how an accept relates to the other accepts of its configuration, without scanning them
// all. It is immutable.
type Index struct {
	cfg       *conf.Config
	neighbors map[hostPort]*pathTable[neighbor]
	secure    map[siblingKey]*conf.Accept
	byLoosest []looseAccept       // sorted by path
	responses *front.OwnResponses // the responses of service-defaults; nil if it sets none
	foreign   map[*conf.Service][]string
}

// A hostPort is a host and a port. Ports 80 and 443 count as the same, since backends redirect from http to https.
type hostPort struct {
	host string // a host name, or one of the constants below
	port int
}

const (
	wildcardHost = ""  // 0.0.0.0 and [::]
	everyHost    = "*" // lists the accepts of all hosts
)

func hostPortOf(u conf.URI) hostPort {
	if u.Anywhere() {
		u.Host = wildcardHost
	}
	if u.Port == 443 {
		u.Port = 80
	}
	return hostPort{u.Host, u.Port}
}

type neighbor struct{ written, escaped string }

type siblingKey struct {
	service    *conf.Service
	host, path string
	class      balance.Class
}

func siblingKeyOf(s *conf.Service, u conf.URI) siblingKey {
	return siblingKey{s, u.Host, u.Path, balance.ClassOf(u.Scheme)}
}

type looseAccept struct {
	*conf.Accept
	path string // see AppendLoosest
}

// NewIndex indexes the accepts of cfg.
func NewIndex(cfg *conf.Config) *Index {
	x := &Index{cfg: cfg, neighbors: make(map[hostPort]*pathTable[neighbor]), secure: make(map[siblingKey]*conf.Accept)}
	x.responses, x.foreign = defaultResponses(cfg.Responses), foreignIdentities(cfg.Services)
	for _, s := range cfg.Services {
		for _, a := range slices.Backward(s.Accepts) { // iterate backward, so that the first of several equivalent https accepts wins
			x.addNeighbor(a.URI)
			x.byLoosest = append(x.byLoosest, looseAccept{a, string(AppendLoosest(nil, []byte(a.URI.Path)))})
			if len(s.Accepts) > 1 && a.URI.Secure() && !a.URI.Anywhere() && !a.URI.IsWildcard() {
				x.secure[siblingKeyOf(s, a.URI)] = a
			}
		}
	}
	slices.SortFunc(x.byLoosest, func(a, b looseAccept) int { return strings.Compare(a.path, b.path) })
	return x
}

func (x *Index) addNeighbor(u conf.URI) {
	parsed, err := url.Parse(u.Path)
	if err != nil || u.Raw() {
		return
	}
	n, own := neighbor{u.Path, parsed.EscapedPath()}, hostPortOf(u)
	for _, at := range []hostPort{own, {everyHost, own.port}} {
		if x.neighbors[at] == nil {
			x.neighbors[at] = new(pathTable[neighbor])
		}
		if t, prefix := x.neighbors[at], strings.TrimSuffix(n.escaped, "/"); !slices.Contains(t.byPath[prefix], n) {
			t.add(prefix, n)
		}
	}
}

// Neighbors returns a function that lists the paths of the other accepts that share the host and port of a, and that
// may match a given path. All paths are percent-encoded.
func (x *Index) Neighbors(a *conf.Accept) func(path string) []string {
	own := hostPortOf(a.URI)
	tables := []*pathTable[neighbor]{x.neighbors[own], x.neighbors[hostPort{wildcardHost, own.port}]}
	if own.host == wildcardHost {
		tables = []*pathTable[neighbor]{x.neighbors[hostPort{everyHost, own.port}]}
	}
	tables = slices.DeleteFunc(tables, func(t *pathTable[neighbor]) bool { return t == nil })
	return func(path string) (paths []string) {
		for _, t := range tables {
			t.find([]byte(path), func(n *neighbor) bool {
				if n.written != a.URI.Path {
					paths = append(paths, n.escaped)
				}
				return false
			})
		}
		return paths
	}
}

// Sibling returns the https URL of s that has the same host and path as its cleartext accept a. It returns "" if there
// is none, or if that accept is not for a specific host.
func (x *Index) Sibling(s *conf.Service, a *conf.Accept) string {
	if b := x.secure[siblingKeyOf(s, a.URI)]; b != nil && !a.URI.Secure() {
		return b.URI.HTTP().String()
	}
	return ""
}

// pathsBelow returns the paths of the accepts that lie below u, relative to u and normalized by
// [AppendLoosest].
func (x *Index) pathsBelow(u conf.URI) (paths []string) {
	own := string(AppendLoosest(nil, []byte(u.Path)))
	prefix := own + "/"
	first, _ := slices.BinarySearchFunc(x.byLoosest, prefix, func(a looseAccept, path string) int { return strings.Compare(a.path, path) })
	for _, a := range x.byLoosest[first:] {
		if !strings.HasPrefix(a.path, prefix) {
			break
		}
		if a.URI.Port == u.Port && (a.URI.Host == u.Host || covers(a.URI, u.Host) || a.URI.Anywhere() || u.Anywhere()) {
			paths = append(paths, a.path[len(own):])
		}
	}
	return paths
}

// covers reports whether u has a wildcard host that matches host.
func covers(u conf.URI, host string) bool {
	return u.IsWildcard() && http1.MatchWildcard(u.Domain(), []byte(host)) != nil
}
