package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// [FindBypasses] finds what a valid configuration leaves open by mistake, and names a URL that gets through. It reads
// the configuration and the served directories, and sends no request.
//
// Access rules belong to accepts, whereas what they protect is a target: a path of a backend, a directory, or a service
// behind a balancer. Two accepts may lead to one target:
//
//	/admin/  (login) ─────────────▶ app:3000 /admin/
//	/api/    (open)  ─▶ app:3000 /  ───────────▲        /api/admin/ needs no login
//
// A URL is reported if its accept has only some of the other's rules, and no other accept of its host takes the URL. An
// accept with different rules, or one that leads below the protected path, is taken to be deliberate.

const (
	// maxNotes limits the number of warnings of each kind, since one mistake may affect thousands of routes.
	maxNotes = 20
	// maxComparisons limits the running time of the search for bypasses. Comparisons normally grow only linearly with
	// the number of routes, so the limit matters only if thousands of accepts each expose thousands of protected paths.
	maxComparisons = 500_000
)

// FindBypasses returns a note for each URL that bypasses an access rule, and for each directory that serves dotfiles
// only by default. A note has the form of those of [conf.Config.Notes].
func FindBypasses(cfg *conf.Config) []string {
	table := newRouteTable(cfg)
	return newSearch(cfg, table).run()
}

// A search compares the accept URIs that lead to the same target. It indexes routes and protections by location, and
// merges equal protections, to avoid comparing every pair.
type search struct {
	cfg   *conf.Config
	table *routeTable

	entrances map[location][]entrance // entrances are sorted with the weakest rules first.
	areas     []*area                 // areas are in the order of the configuration.

	comparisons int
	reported    map[finding]bool
	notes       []string
}

// A location is the index key of a destination that accepts lead to, such as a path at a backend. Two accepts with the
// same backend path but different Host headers reach different virtual hosts, so each destination has two keys: one
// with the host, for exact matches, and one without.
type location struct {
	kind       kind
	name, path string // path has no trailing slash.
	exact      bool
	host       string
}

func (t target) locations() (exact, anyHost location) {
	anyHost = location{kind: t.kind, name: t.name, path: trimSlash(t.path)}
	return location{t.kind, t.name, anyHost.path, true, t.host}, anyHost
}

// An entrance pairs a route with one destination that it leads to, such as a path at a backend.
type entrance struct {
	*route
	target target
}

// An area is a destination, such as a path at a backend, that the access rules of at least one accept protect.
type area struct {
	areaKey
	protections []protection // protections all have different rules, and the strongest comes first.
}

type areaKey struct {
	location
	webSocket bool
}

// A finding is the key by which warnings are deduplicated, so that a bypass is reported only once for each service and
// path.
type finding struct {
	service *conf.Service
	kind    kind
	path    string
}

func newSearch(cfg *conf.Config, table *routeTable) *search {
	s := &search{cfg: cfg, table: table, entrances: make(map[location][]entrance), reported: make(map[finding]bool)}
	s.indexAreas()
	if len(s.areas) > 0 {
		s.indexEntrances()
	}
	return s
}

func (s *search) indexAreas() {
	type rulesKey struct {
		areaKey
		rules string
	}
	areas, seen := make(map[areaKey]*area), make(map[rulesKey]bool)
	for _, r := range s.table.all {
		for _, p := range protectionsOf(s.cfg, s.table, r) {
			exact, anyHost := p.locations()
			for _, key := range []areaKey{{exact, p.webSocket}, {anyHost, p.webSocket}} {
				if areas[key] == nil {
					areas[key] = &area{areaKey: key}
					s.areas = append(s.areas, areas[key])
				}
				if id := (rulesKey{key, fmt.Sprint(p.rules)}); !seen[id] {
					seen[id], areas[key].protections = true, append(areas[key].protections, p)
				}
			}
		}
	}
	for _, a := range s.areas {
		slices.SortStableFunc(a.protections, func(x, y protection) int { return cmp.Compare(y.rules.strength(), x.rules.strength()) })
	}
}

func (s *search) indexEntrances() {
	routes := slices.Clone(s.table.all)
	slices.SortStableFunc(routes, func(x, y *route) int { return cmp.Compare(x.rules.strength(), y.rules.strength()) })
	for _, r := range routes {
		if !r.isReachable() || r.service.Balancer != nil { // Behind a balancer, the rules of the balanced service apply.
			continue
		}
		for _, t := range targetsOf(s.cfg, r) {
			exact, anyHost := t.locations()
			if t.subpaths || t.kind == balanced {
				s.entrances[exact] = append(s.entrances[exact], entrance{r, t})
			}
			if t.subpaths {
				s.entrances[anyHost] = append(s.entrances[anyHost], entrance{r, t})
			}
		}
	}
}

func (s *search) run() []string {
	for _, a := range s.areas {
		for from := range a.approaches {
			for _, e := range s.entrances[from] {
				if e.rules.strength() >= a.protections[0].rules.strength() {
					break
				}
				if s.compare(e, a); len(s.notes) > maxNotes {
					return truncate(s.cfg, s.notes)
				}
				if s.comparisons > maxComparisons {
					return append(s.notes, s.cfg.File+": too many accepts share a backend to check them all for URLs that bypass an access rule; review them yourself")
				}
			}
		}
	}
	return s.notes
}

// anyHosts lists the wildcard addresses. An accept with such a host forwards whatever Host header the client sends.
var anyHosts = []string{"0.0.0.0", "::"}

// approaches yields the index keys of the routes through which a request could reach the protected area a.
func (a *area) approaches(yield func(location) bool) {
	if a.exact {
		from := a.location
		for _, host := range anyHosts {
			if from.host = host; a.host != "" && a.host != host && !yield(from) {
				return
			}
		}
		yield(a.location)
		return
	}
	from := a.location
	for from.path = range selfAndParents(a.path) {
		if from.path != a.path && !yield(from) {
			return
		}
	}
}

// compare adds a note if a request can reach the protected area a through e without meeting one of the area's rules.
func (s *search) compare(e entrance, a *area) {
	s.comparisons++
	id := finding{e.service, a.kind, a.path}
	webSocket := e.isWebSocket() || a.webSocket && e.service.HTTPProxy != nil
	rest := ""
	if !a.exact {
		rest = strings.TrimPrefix(a.protections[0].path, trimSlash(e.target.path))
	}
	if s.reported[id] || !s.table.takes(e.route, rest, webSocket) || a.kind == files && hides(e.service.Directory, rest) {
		return
	}
	for _, p := range a.protections {
		if s.comparisons++; p.rules.strength() <= e.rules.strength() {
			return
		}
		isOwned := a.exact && e.target.host != p.host && e.accept.Bind.Port == p.by.accept.Bind.Port // On the same port, the gateway applies the protected accept's rules to its host anyway.
		if rule := e.rules.lacks(p.rules); rule != "" && p.by.service != e.service && !isOwned {
			if a.kind == files {
				rest = s.fileBelow(e.route, rest)
			}
			s.reported[id] = true
			s.notes = append(s.notes, fmt.Sprintf("%s: service %q: %s bypasses %s of service %q (%s), because %s; %s",
				e.accept.Pos, e.service.Name, e.url(rest, webSocket), rule, p.by.service.Name, p.by.accept.Pos, cause(e, p), remedy(a)))
			return
		}
	}
}

// fileBelow returns the path of a file that r serves in the folder rest, or rest itself if there is none. A file makes
// a better example URL, since a request for a folder may get 404.
func (s *search) fileBelow(r *route, rest string) string {
	name, ok := findFile(r.service.Directory, trimSlash(rest), maxEntries/maxNotes, func(name string) bool {
		return s.table.takes(r, name, false)
	})
	if ok {
		return name
	}
	return rest
}

func cause(e entrance, p protection) string {
	switch {
	case p.kind == balanced:
		return "clients can skip the balancer"
	case p.kind == files:
		return "both lead to " + p.path
	case p.host != "" && e.target.host != p.host && slices.Contains(anyHosts, e.target.host):
		return fmt.Sprintf("both lead to %s at %s, and a client may send the host %s", p.path, p.name, p.host)
	case p.host != "" && e.target.host != p.host:
		return fmt.Sprintf("both lead to %s at %s, unless that backend tells the hosts apart", p.path, p.name)
	}
	return fmt.Sprintf("both lead to %s at %s", p.path, p.name)
}

func remedy(a *area) string {
	switch {
	case a.exact:
		return "give this service the same rules, or limit it with <kz:client.allow>"
	case a.kind == files:
		return "move the protected files out of this service's directory, or refuse their path with an http.response of status 403"
	}
	return "give that URL an accept with the same rules, or refuse it with an http.response of status 403"
}

// truncate shortens notes to [maxNotes] entries, and adds a note that says that more were found.
func truncate(cfg *conf.Config, notes []string) []string {
	return append(notes[:maxNotes], cfg.File+": further notes of this kind are not shown; correct the ones above first")
}
