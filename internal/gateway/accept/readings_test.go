package accept

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/service/echo"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// bound are the accepts of one host, protected where there is an exclamation mark: "http!/admin/".
func bound(accepts ...string) (r *routes, byName map[string]*front.Route) {
	r, byName = newRoutes(), make(map[string]*front.Route)
	for _, a := range accepts {
		kind, path := front.KindHTTP, a[strings.IndexByte(a, '/'):]
		route := &front.Route{Route: session.Route{Accept: a, Path: path}, Site: echo.Site{}, Origins: &origin.Policy{}}
		if strings.HasPrefix(a, "ws") {
			kind, route.Site = front.KindWebSocket, nil
		}
		if strings.Contains(a, "!") {
			route.Origins.Constraints = []origin.Constraint{{Origin: "https://app.example:443", Methods: []string{"GET", "POST"}}}
		}
		r.add(conf.URI{Host: "h", Port: 80}, binding{path, kind, route}, false)
		byName[a] = route
	}
	return r, byName
}

// asked is the accept and the protected one besides whose rules hold for a request.
func asked(t *testing.T, r *routes, target string, kind front.Kind) (accept, guard string) {
	t.Helper()
	var q http1.Request
	if n, err := q.Parse([]byte("GET "+target+" HTTP/1.1\r\nHost: h\r\n\r\n"), http1.Limits{}); n == 0 || err != nil {
		return "refused", ""
	}
	if route, _ := r.Route(q.Authority, q.Path, kind); route != nil {
		accept = route.Accept
	}
	if g := r.Guards(q.Authority, q.Path, kind); g != nil {
		guard = g.Accept
	}
	return accept, guard
}

// readings write a path in another way that some server takes for the same.
var readings = []func(r *rand.Rand, path string) string{
	func(r *rand.Rand, p string) string { return strings.ToUpper(p) },
	func(r *rand.Rand, p string) string { i := r.IntN(len(p) + 1); return p[:i] + strings.ToUpper(p[i:]) },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, ";v=1") },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, "%3Bx") },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, ".") },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, "%20") },
	func(r *rand.Rand, p string) string { return atSlash(r, p, "//") },
	func(r *rand.Rand, p string) string { return atSlash(r, p, "/%2F") },
	func(r *rand.Rand, p string) string { return atSlash(r, p, "%2f") },
	func(r *rand.Rand, p string) string { return atSlash(r, p, "%252F") },
	func(r *rand.Rand, p string) string { return atSlash(r, p, "\\") },
	func(r *rand.Rand, p string) string { return atSlash(r, p, "%5C") },
	func(r *rand.Rand, p string) string { return atSlash(r, p, "%255c") },
	func(r *rand.Rand, p string) string { return strings.TrimSuffix(p, "/") },
	func(r *rand.Rand, p string) string { return escapeLetter(r, p, "%%%02x") },
	func(r *rand.Rand, p string) string { return escapeLetter(r, p, "%%25%02X") },
}

// behindSegment puts s behind a segment.
func behindSegment(r *rand.Rand, path, s string) string {
	segments := strings.Split(path, "/")
	if i := r.IntN(len(segments)); segments[i] != "" {
		segments[i] += s
	}
	return strings.Join(segments, "/")
}

// atSlash puts s in the place of a slash behind the first.
func atSlash(r *rand.Rand, path, s string) string {
	segments := strings.Split(path, "/")
	if len(segments) < 3 {
		return path
	}
	i := 2 + r.IntN(len(segments)-2)
	return strings.Join(segments[:i], "/") + s + strings.Join(segments[i:], "/")
}

func escapeLetter(r *rand.Rand, path, format string) string {
	i := r.IntN(len(path))
	if path[i] < 'a' || path[i] > 'z' || i > 0 && path[i-1] == '%' || i > 1 && path[i-2] == '%' || i > 3 && path[i-4:i-1] == "%25" || i > 2 && path[i-3:i] == "%25" {
		return path
	}
	return path[:i] + fmt.Sprintf(format, path[i]) + path[i+1:]
}

// TestNoReadingAvoidsAProtectedAccept applies random readings, one to the result of the other, to random paths
// below protected accepts. As written, a path has no rules but those of the accept that is found for it.
func TestNoReadingAvoidsAProtectedAccept(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := rand.New(rand.NewPCG(22, 1))
	names := []string{"a", "b", "admin", "x.y"}
	somePath := func(depth int) string {
		p := "/"
		for range depth {
			p += names[r.IntN(len(names))] + "/"
		}
		return p
	}
	below := 0
	for range 20000 {
		accepts := []string{"http/"}
		for range 4 {
			if a := somePath(1 + r.IntN(3)); !slices.ContainsFunc(accepts, func(b string) bool { return strings.HasSuffix(b, a) && len(b) <= len(a)+5 }) {
				accepts = append(accepts, []string{"http", "http!"}[r.IntN(2)]+a)
			}
		}
		routes, byName := bound(accepts...)
		path := somePath(r.IntN(4)) + "c"
		own, guard := asked(t, routes, path, front.KindHTTP)
		if guard != "" {
			t.Fatalf("%v: %s has the rules of %s", accepts, path, guard)
		}
		if !isProtected(byName[own]) {
			continue
		}
		below++
		other := path
		for range 1 + r.IntN(4) {
			other = readings[r.IntN(len(readings))](r, other)
		}
		accept, guard := asked(t, routes, other, front.KindHTTP)
		if accept != "refused" && accept != own && guard != own {
			t.Fatalf("%v: %s is below %s, but %s is served by %s under the rules of %q", accepts, path, own, other, accept, guard)
		}
	}
	if below < 2000 {
		t.Errorf("%d paths were below protected accepts", below)
	}
}

// TestGuardsCostNothing: paths are looked at on the way of every request.
func TestGuardsCostNothing(t *testing.T) {
	r, _ := bound("http/", "http!/admin/")
	host, path := []byte("h"), []byte("/Assets/app;v=1/index.js")
	if n := testing.AllocsPerRun(100, func() { r.Guards(host, path, front.KindHTTP) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkGuards(b *testing.B) {
	host, path := []byte("h"), []byte("/assets/images/logo.png")
	for _, accepts := range [][]string{{"http/"}, {"http/", "http!/admin/"}} {
		r, _ := bound(accepts...)
		b.Run(strings.Join(accepts, " "), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				r.Guards(host, path, front.KindHTTP)
			}
		})
	}
}

// TestOtherReadingsOfAProtectedPath: who is to log in at /admin/ cannot avoid it by a path that only the back end
// takes for the same.
func TestOtherReadingsOfAProtectedPath(t *testing.T) {
	r, _ := bound("http/", "http!/admin/", "http/admin/open/", "http/chat/", "ws/chat", "http!/chat/", "ws!/live", "http!/straße/", "http/r&d/")
	for _, c := range []struct {
		target string
		kind   front.Kind
		want   string
		guard  string
	}{
		{"/", front.KindHTTP, "http/", ""},
		{"/administration/", front.KindHTTP, "http/", ""},
		{"/x/admin/", front.KindHTTP, "http/", ""},
		{"/admin/", front.KindHTTP, "http!/admin/", ""},
		{"/admin/x;a/B", front.KindHTTP, "http!/admin/", ""},
		{"/admin", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin?x", front.KindHTTP, "http/", "http!/admin/"},
		{"/ADMIN/", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin;a=1/x", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin%3Ba/x", front.KindHTTP, "http/", "http!/admin/"},
		{"//admin//x", front.KindHTTP, "http!/admin/", ""},
		{"/%61dmin/x", front.KindHTTP, "http!/admin/", ""},
		{"/%2561dmin/x", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin%2Fx", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin%252fx", front.KindHTTP, "http/", "http!/admin/"},
		{"/%2Fadmin/x", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin\\x", front.KindHTTP, "http/", "http!/admin/"},
		{"/%5Cadmin%5cx", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin./x", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin.%20./x", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin%00.png", front.KindHTTP, "http/", "http!/admin/"},
		{"/admin%3fx", front.KindHTTP, "http/", "http!/admin/"},
		{"/STRASSE/", front.KindHTTP, "http/", ""},
		{"/STRA%E1%BA%9EE/", front.KindHTTP, "http/", "http!/straße/"},
		{"/./admin/", front.KindHTTP, "refused", ""},
		{"/x/..//admin/", front.KindHTTP, "refused", ""},
		{"/r&d/x", front.KindHTTP, "http/r&d/", ""},
		// An exception below a protected accept holds for the path as it is written.
		{"/admin/open/x", front.KindHTTP, "http/admin/open/", ""},
		{"/admin/OPEN/x", front.KindHTTP, "http!/admin/", ""},
		{"/Admin/open/x", front.KindHTTP, "http/", "http!/admin/"},
		// http.proxy tunnels upgrades, and so may lead to what a WebSocket accept protects.
		{"/LIVE", front.KindWebSocket, "http/", "ws!/live"},
		{"/Admin/ws", front.KindWebSocket, "http/", "http!/admin/"},
		{"/live", front.KindWebSocket, "ws!/live", ""},
		{"/LIVE", front.KindHTTP, "http/", ""},
		{"/chat", front.KindWebSocket, "ws/chat", ""},
	} {
		if accept, guard := asked(t, r, c.target, c.kind); accept != c.want || guard != c.guard {
			t.Errorf("%s is served by %q under the rules of %q, want %q and %q", c.target, accept, guard, c.want, c.guard)
		}
	}
}
