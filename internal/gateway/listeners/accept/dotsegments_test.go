package accept

import (
	"math/rand/v2"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// dotPort has nested accepts at the host h, and one at another host.
func dotPort() *port {
	p := &port{routes: newRoutes(), paths: make(acceptPaths)}
	for host, paths := range map[string][]string{"h": {"/", "/admin/", "/a/", "/a/b/admin", "/bucket/"}, "other": {"/bucket/x/"}} {
		for _, path := range paths {
			route := &front.Route{IsHTTPProxy: true}
			route.Path = path
			p.paths.add(path)
			p.routes.add(conf.URI{Scheme: "http", Host: host, Port: 80, Path: path}, binding{path, resolve.KindHTTP, route}, false)
		}
	}
	return p
}

// routeOfDotted returns the route to which a path with dot segments is forwarded, or nil.
func routeOfDotted(p *port, target string) *front.Route {
	var r http1.Request
	if n, _ := r.Parse([]byte("GET "+target+" HTTP/1.1\r\nHost: h\r\n\r\n"), http1.Limits{DotSegments: true}); n == 0 || !r.HasDots || string(r.RawPath) != target {
		return nil
	}
	if route, _ := p.routes.Route(r.Authority, r.Path, resolve.KindHTTP); p.confines(route, r.Authority, r.Path) {
		return route
	}
	return nil
}

func TestWhichDotSegmentsAreConfined(t *testing.T) {
	p := dotPort()
	for target, want := range map[string]bool{
		"/bucket/./a.txt": true, "/bucket/x/../y": true, "/bucket/x/./y": true, "/bucket/.%2Ffile": true, "/bucket//.//x": true, "/bucket/.git/..": true,
		"/state/.%2Ffile": true, "/a/x/./y": true, "/a/b/admin/./x": true,
		"/bucket/../admin/": false, "/bucket/%2e%2e/x": false, "/bucket/%252e%252e/x": false, "/bucket/x//../../y": false, "/bucket/;v/../y": false,
		"/bucket/x%2Fy/../../z": false, `/bucket/..\x`: false, "/bucket/..;/x": false, "/../x": false, "/./admin/": false, "/x/../admin/": false,
		"/ADMIN/./x": false, "/admin;v/./x": false, "/a/b/./admin": false, "/a/./b/admin": false,
	} {
		if got := routeOfDotted(p, target) != nil; got != want {
			t.Errorf("%s: forwarded %v, want %v", target, got, want)
		}
	}
}

var (
	percentEscape = regexp.MustCompile(`(?s)%[0-9a-fA-F]{2}`)
	parameters    = regexp.MustCompile(`;[^/]*`)
	repeatedSlash = regexp.MustCompile(`//+`)
	blanks        = regexp.MustCompile(`[\x01- ]`)
	afterTheEnd   = regexp.MustCompile(`(?s)[\x00?#].*`)
	threeDots     = regexp.MustCompile(`/\.{3,}(/|$)`)
)

func decodeExcept(kept string) func(string) string {
	return func(path string) string {
		return percentEscape.ReplaceAllStringFunc(path, func(escape string) string {
			if c, _ := url.PathUnescape(escape); c != kept {
				return c
			}
			return escape
		})
	}
}

func replacing(pattern *regexp.Regexp, with string) func(string) string {
	return func(path string) string { return pattern.ReplaceAllString(path, with) }
}

// resolveDots is remove_dot_segments of RFC 3986 §5.2.4, except that a ".." above the root stays.
func resolveDots(path string) string {
	var kept []string
	for _, segment := range strings.Split(path, "/")[1:] {
		switch {
		case segment == ".":
		case segment == ".." && len(kept) > 0 && kept[len(kept)-1] != "..":
			kept = kept[:len(kept)-1]
		default:
			kept = append(kept, segment)
		}
	}
	return "/" + strings.Join(kept, "/")
}

// readAsSomeServer applies a random choice of what servers do to a path, in a random order. None decodes more than twice.
func readAsSomeServer(random *rand.Rand, path string) string {
	steps := []func(string) string{
		decodeExcept(""), decodeExcept([]string{"", "/"}[random.IntN(2)]), resolveDots, resolveDots, strings.ToLower,
		replacing(parameters, ""), replacing(repeatedSlash, "/"), replacing(blanks, ""), replacing(afterTheEnd, ""), replacing(threeDots, "/"),
		strings.NewReplacer(`\`, "/").Replace,
	}
	for _, i := range random.Perm(len(steps)) {
		if random.IntN(4) > 0 {
			path = steps[i](path)
		}
	}
	return resolveDots(path)
}

func TestEveryReadingOfAForwardedPathStaysInItsRoute(t *testing.T) {
	t.Parallel()
	p, random, forwarded := dotPort(), rand.New(rand.NewPCG(1, 2)), 0
	starts := []string{"", "/x", "/a", "/a/b", "/a/x", "/bucket", "/bucket/x", "/bucket/x/y", "/a/b/admin"}
	separators := []string{"/", "/", "/", "/", "//", "%2F", "%252f", `\`, "%5C"}
	segments := []string{"x", "a", "b", "admin", "ADMIN", "bucket", ".", ".", "..", "..", "%2e%2E", "%252e.", "..;v", ";v", "x;v", "%20", ".%20.", "...", ".x", "%00", "%3F", ""}
	for range 4000 {
		target := starts[random.IntN(len(starts))] + "/"
		for range 1 + random.IntN(5) {
			target += segments[random.IntN(len(segments))] + separators[random.IntN(len(separators))]
		}
		own := routeOfDotted(p, target)
		if own == nil {
			continue
		}
		forwarded++
		for range 8 {
			reading := readAsSomeServer(random, target) + "/"
			if found, _ := p.routes.Route([]byte("h"), []byte(repeatedSlash.ReplaceAllString(reading, "/")), resolve.KindHTTP); found != own || strings.HasPrefix(reading, "/../") {
				t.Fatalf("%q is forwarded to %s, but may be read as %q", target, own.Path, reading)
			}
		}
	}
	if forwarded < 400 {
		t.Errorf("only %d paths were forwarded", forwarded)
	}
}
