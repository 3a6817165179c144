package accept

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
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
		kind, path := resolve.KindHTTP, a[strings.IndexByte(a, '/'):]
		route := &front.Route{Route: session.Route{Accept: a, Path: path}, Handler: echo.HTTPHandler{}, Origins: &origin.Policy{}}
		if strings.HasPrefix(a, "ws") {
			kind, route.Handler = resolve.KindWebSocket, nil
		}
		if strings.Contains(a, "!") {
			route.Origins.Constraints = []origin.Constraint{{Origin: "https://app.example:443", Methods: []string{"GET", "POST"}}}
		}
		route.Ownership = &resolve.Ownership{Restricts: strings.Contains(a, "!")}
		r.add(conf.URI{Host: "h", Port: 80}, binding{path, kind, route}, false)
		byName[a] = route
	}
	return r, byName
}

func (t *routes) ownersOf(authority, path []byte, kind resolve.Kind) ([]*front.Route, bool) {
	own, _ := t.Route(authority, path, kind)
	return t.AppendOwners(nil, own, authority, path, kind)
}

// asked is the accept of a request, and the owners whose rules hold besides, separated by blanks.
func asked(t *testing.T, r *routes, target string, kind resolve.Kind) (accept, guard string) {
	t.Helper()
	var q http1.Request
	if n, err := q.Parse([]byte("GET "+target+" HTTP/1.1\r\nHost: h\r\n\r\n"), http1.Limits{}); n == 0 || err != nil {
		return "refused", ""
	}
	if route, _ := r.Route(q.Authority, q.Path, kind); route != nil {
		accept = route.Accept
	}
	owners, ok := r.ownersOf(q.Authority, q.Path, kind)
	if !ok {
		return "refused", ""
	}
	for _, owner := range owners {
		guard += " " + owner.Accept
	}
	return accept, strings.TrimSpace(guard)
}

// respellings write a path in another way that some server takes for the same.
var respellings = []func(r *rand.Rand, path string) string{
	func(r *rand.Rand, p string) string { return strings.ToUpper(p) },
	func(r *rand.Rand, p string) string { i := r.IntN(len(p) + 1); return p[:i] + strings.ToUpper(p[i:]) },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, ";v=1") },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, "%3Bx") },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, ";%3F") },
	func(r *rand.Rand, p string) string { return behindSegment(r, p, ";a%2Fb") },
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
		own, guard := asked(t, routes, path, resolve.KindHTTP)
		if guard != "" {
			t.Fatalf("%v: %s has the rules of %s", accepts, path, guard)
		}
		if !byName[own].Ownership.Restricts {
			continue
		}
		below++
		other := path
		for range 1 + r.IntN(4) {
			other = respellings[r.IntN(len(respellings))](r, other)
		}
		accept, guard := asked(t, routes, other, resolve.KindHTTP)
		if accept != "refused" && accept != own && !slices.Contains(strings.Fields(guard), own) {
			t.Fatalf("%v: %s is below %s, but %s is served by %s under the rules of %q", accepts, path, own, other, accept, guard)
		}
	}
	if below < 2000 {
		t.Errorf("%d paths were below protected accepts", below)
	}
}

// TestOwnersCostNothing: paths are looked at on the way of every request.
func TestOwnersCostNothing(t *testing.T) {
	r, _ := bound("http/", "http!/admin/")
	host, path := []byte("h"), []byte("/Assets/app;v=1/index.js")
	if n := testing.AllocsPerRun(100, func() { r.ownersOf(host, path, resolve.KindHTTP) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkOwners(b *testing.B) {
	host, path := []byte("h"), []byte("/assets/images/logo.png")
	for _, accepts := range [][]string{{"http/"}, {"http/", "http!/admin/"}} {
		r, _ := bound(accepts...)
		b.Run(strings.Join(accepts, " "), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				r.ownersOf(host, path, resolve.KindHTTP)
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
		kind   resolve.Kind
		want   string
		guard  string
	}{
		{"/", resolve.KindHTTP, "http/", ""},
		{"/administration/", resolve.KindHTTP, "http/", ""},
		{"/x/admin/", resolve.KindHTTP, "http/", ""},
		{"/admin/", resolve.KindHTTP, "http!/admin/", ""},
		{"/admin/x;a/B", resolve.KindHTTP, "http!/admin/", ""},
		{"/admin", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin?x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/ADMIN/", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin;a=1/x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin%3Ba/x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"//admin//x", resolve.KindHTTP, "http!/admin/", ""},
		{"/%61dmin/x", resolve.KindHTTP, "http!/admin/", ""},
		{"/%2561dmin/x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin%2Fx", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin%252fx", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/%2Fadmin/x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin\\x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/%5Cadmin%5cx", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin./x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin.%20./x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin%00.png", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/admin%3fx", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/;%3F/admin/x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/;a%2Fb/admin/x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/;a\\b%2Fadmin/x", resolve.KindHTTP, "http/", "http!/admin/"},
		{"/x;a%2Fb/admin/x", resolve.KindHTTP, "http/", ""},
		{"/%3F/admin/x", resolve.KindHTTP, "http/", ""},
		{"/STRASSE/", resolve.KindHTTP, "http/", ""},
		{"/STRA%E1%BA%9EE/", resolve.KindHTTP, "http/", "http!/straße/"},
		{"/./admin/", resolve.KindHTTP, "refused", ""},
		{"/x/..//admin/", resolve.KindHTTP, "refused", ""},
		{"/r&d/x", resolve.KindHTTP, "http/r&d/", ""},
		// An exception below a protected accept holds for the path as it is written.
		{"/admin/open/x", resolve.KindHTTP, "http/admin/open/", ""},
		{"/admin/OPEN/x", resolve.KindHTTP, "http!/admin/", ""},
		{"/Admin/open/x", resolve.KindHTTP, "http/", "http!/admin/"},
		// http.proxy tunnels upgrades, and so may lead to what a WebSocket accept protects.
		{"/LIVE", resolve.KindWebSocket, "http/", "ws!/live"},
		{"/Admin/ws", resolve.KindWebSocket, "http/", "http!/admin/"},
		{"/live", resolve.KindWebSocket, "ws!/live", ""},
		{"/LIVE", resolve.KindHTTP, "http/", ""},
		{"/chat", resolve.KindWebSocket, "ws/chat", ""},
	} {
		if accept, guard := asked(t, r, c.target, c.kind); accept != c.want || guard != c.guard {
			t.Errorf("%s is served by %q under the rules of %q, want %q and %q", c.target, accept, guard, c.want, c.guard)
		}
	}
}
