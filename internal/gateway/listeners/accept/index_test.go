package accept

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

func oneOf[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

// randomPath draws from so few pieces that paths are often prefixes of each other.
func randomPath(rng *rand.Rand, pieces int) string {
	path := "/"
	for range rng.IntN(pieces + 1) {
		path += oneOf(rng, "a", "a", "A", "b/", "a/", "a;", "b&", "a.")
	}
	return path
}

func TestPathLookupAgreesWithAScan(t *testing.T) {
	for seed := range uint64(100) {
		rng, r := rand.New(rand.NewPCG(seed, 0)), newRoutes()
		var bindings []binding
		var claimants []claimant
		for range 1 + rng.IntN(60) {
			route := &front.Route{IsHTTPProxy: oneOf(rng, false, true), Origins: &origin.Policy{Constraints: make([]origin.Constraint, rng.IntN(2))}}
			b := binding{randomPath(rng, 3), oneOf(rng, resolve.KindHTTP, resolve.KindWebSocket), route}
			route.Path, route.Ownership = b.path, &resolve.Ownership{Restricts: len(route.Origins.Constraints) > 0}
			route.Ownership.Service, route.Ownership.Backends = fmt.Sprint(len(bindings)), oneOf(rng, nil, []string{"backend"})
			r.add(conf.URI{Host: "h", Port: 80}, b, false)
			bindings = append(bindings, b)
			if mayOwn(route) && depthOf([]byte(b.path)) > 0 {
				claimants = append(claimants, claimant{b, depthOf([]byte(b.path))})
			}
		}
		slices.SortStableFunc(bindings, func(a, b binding) int { return len(b.path) - len(a.path) })
		for range 300 {
			path, kind := []byte(randomPath(rng, 4)+oneOf(rng, "", "/", "?a", "#", `\a`)), oneOf(rng, resolve.KindHTTP, resolve.KindWebSocket)
			var want *front.Route
			if i := slices.IndexFunc(bindings, func(b binding) bool { return b.covers(path, kind) }); i >= 0 {
				want = bindings[i].route
			}
			if got, _ := r.named["h"].longest(path, kind); got != want {
				t.Fatalf("seed %d: %s finds another route than a scan", seed, path)
			}
			route, _ := r.Route([]byte("h"), path, kind)
			owners, ok := r.ownersOf([]byte("h"), path, kind)
			isInDoubt := regexp.MustCompile(`;[^/]*[?#\\]`).Match(path) // it has further readings
			for _, c := range claimants {
				search := ownerSearch{routes: r, authority: []byte("h"), path: path, kind: kind, own: route}
				literal, loosest, own := r.named["h"].bySlashes(path, kind, route), AppendLoosest(nil, path), string(AppendLoosest(nil, []byte(c.path)))
				isKept := search.keepsPath(r.named["h"], route)
				if isKept && !bytes.ContainsAny(path[len(route.Path):], `/\`) {
					literal = route
				}
				owns := route != nil && route != c.route && (literal == c.route && !isKept || below(loosest, own) && search.isClaimedBy(&c, literal, loosest[len(own):]))
				if isFound := slices.Contains(owners, c.route); ok && isFound != owns && (owns || !isInDoubt) {
					t.Fatalf("seed %d: %s finds other owners than a scan", seed, path)
				}
			}
		}
	}
}

func TestLookupAmongTenTimesThePaths(t *testing.T) {
	for _, n := range []int{1000, 10000} {
		accepts := []string{"http/"}
		for i := range n {
			accepts = append(accepts, fmt.Sprintf("http!/a-path-of-more-than-thirty-two-bytes/%d", i))
		}
		r, _ := bound(accepts...)
		host, path := []byte("h"), []byte("/a-path-of-more-than-thirty-two-bytes/7/page")
		steps := 0
		r.named["h"].bindings.find(path, func(*binding) bool { steps++; return false })
		if steps != 2 {
			t.Errorf("%d paths: %d are compared, want the two that cover the request", n, steps)
		}
		if allocs := testing.AllocsPerRun(10, func() {
			r.Route(host, path, resolve.KindWebSocket)
			r.ownersOf(host, path, resolve.KindHTTP)
		}); allocs > 0 {
			t.Errorf("%d paths: a lookup takes %v allocations", n, allocs)
		}
	}
}

func TestIndexAgreesWithAScan(t *testing.T) {
	sameSet := func(a, b []string) bool {
		slices.Sort(a)
		slices.Sort(b)
		return slices.Equal(slices.Compact(a), slices.Compact(b))
	}
	for seed := range uint64(100) {
		rng, s := rand.New(rand.NewPCG(seed, 0)), new(conf.Service)
		for range 50 {
			u := conf.URI{Scheme: "http", Host: oneOf(rng, "a", "b", "0.0.0.0", "::"), Port: oneOf(rng, 80, 443, 8000), Path: randomPath(rng, 3)}
			s.Accepts = append(s.Accepts, &conf.Accept{URI: u})
		}
		x := NewIndex(&conf.Config{Services: []*conf.Service{s}})
		for _, a := range s.Accepts {
			location, own := randomPath(rng, 4)+oneOf(rng, "", "?a", "#a"), string(AppendLoosest(nil, []byte(a.URI.Path)))
			misses := func(path string) bool {
				rest, ok := strings.CutPrefix(location, strings.TrimSuffix(path, "/"))
				return !ok || rest != "" && !strings.ContainsAny(rest[:1], "/?#")
			}
			var neighbors, nested []string
			for _, other := range s.Accepts {
				u := other.URI
				if u.Host != a.URI.Host && !u.Anywhere() && !a.URI.Anywhere() {
					continue
				}
				if (u.Port == 8000) == (a.URI.Port == 8000) && u.Path != a.URI.Path && !misses(u.Path) {
					neighbors = append(neighbors, u.Path)
				}
				if path := AppendLoosest(nil, []byte(u.Path)); u.Port == a.URI.Port && len(path) > len(own) && below(path, own) {
					nested = append(nested, string(path[len(own):]))
				}
			}
			if got := slices.DeleteFunc(x.Neighbors(a)(location), misses); !sameSet(got, neighbors) {
				t.Fatalf("seed %d: neighbors of %v at %s: %q, want %q", seed, a.URI, location, got, neighbors)
			}
			if got := x.pathsBelow(a.URI); !sameSet(got, nested) {
				t.Fatalf("seed %d: paths below %v: %q, want %q", seed, a.URI, got, nested)
			}
		}
	}
}
