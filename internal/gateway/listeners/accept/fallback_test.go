package accept

import (
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestOrderOfHosts(t *testing.T) {
	r := newRoutes()
	for _, accept := range []string{
		"*.test/", "*.app.test/ui", "admin.app.test/api", "0.0.0.0/", "0.0.0.0/.well-known/", "localhost/own", "127.0.0.1/ip",
		"shop.example/cart", "gw1.example/member", "0.0.0.0/member", "*.ports.example:81/",
	} {
		u := testkit.Must(conf.ParsePattern("http://" + accept))
		route := &front.Route{Route: session.Route{Name: accept}, Origins: new(origin.Policy)}
		if u.Path == "/member" {
			route.Origins.Balance = []string{"http://public:80"}
		}
		r.add(u, binding{u.Path, resolve.KindHTTP, route}, false)
	}
	for _, tt := range []struct{ host, path, withFallback, without string }{
		{"a.app.test", "/ui", "*.app.test/ui", "*.app.test/ui"},
		{"a.b.app.test:80", "/ui/x", "*.app.test/ui", "*.app.test/ui"},
		{"app.test", "/ui", "*.test/", "*.test/"},
		{"test", "/", "0.0.0.0/", "0.0.0.0/"},
		{"a~.test", "/", "0.0.0.0/", "0.0.0.0/"},
		{"a.ports.example:81", "/", "*.ports.example:81/", "*.ports.example:81/"},
		{"a.ports.example", "/", "0.0.0.0/", "0.0.0.0/"},
		{"admin.app.test", "/api", "admin.app.test/api", "admin.app.test/api"},
		{"admin.app.test", "/ui", "*.app.test/ui", ""},
		{"a.app.test", "/other", "*.test/", ""},
		{"shop.example", "/", "0.0.0.0/", ""},
		{"127.0.0.1", "/own", "localhost/own", "localhost/own"},
		{"[::1]", "/", "0.0.0.0/", ""},
		{"shop.example", acmeChallenges + "token", "0.0.0.0/.well-known/", "0.0.0.0/.well-known/"},
		{"shop.example", "/.well-known/other", "0.0.0.0/.well-known/", ""},
		{"shop.example", "/member", "0.0.0.0/member", "0.0.0.0/member"},
		{"gw1.example", "/", "0.0.0.0/", "0.0.0.0/"},
		{"", "/ui", "0.0.0.0/", "0.0.0.0/"},
	} {
		for noFallback, want := range map[bool]string{false: tt.withFallback, true: tt.without} {
			r.noFallback = noFallback
			got := ""
			if route, _ := r.Route([]byte(tt.host), []byte(tt.path), resolve.KindHTTP); route != nil {
				got = route.Name
			}
			if got != want {
				t.Errorf("%s%s, noFallback %v: got %q, want %q", tt.host, tt.path, noFallback, got, want)
			}
		}
	}
	host, path := []byte("a.b.c.app.test"), []byte("/other")
	if n := testing.AllocsPerRun(10, func() { r.Route(host, path, resolve.KindHTTP) }); n > 0 {
		t.Errorf("%v allocations for a wildcard", n)
	}
}

// A spelling that the protected accept does not match must not get round it by falling back to the next host.
func TestFallbackKeepsTheRulesOfBetterHosts(t *testing.T) {
	r := newRoutes()
	for accept, isProtected := range map[string]bool{
		"a.app.test/admin/": true, "*.app.test/staff/": true, "*.test/": false, "own.app.test/": false,
		"shop.example/admin/": true, "0.0.0.0/": false, "127.0.0.1/admin/": true, "localhost/": false,
	} {
		u := testkit.Must(conf.ParsePattern("http://" + accept))
		route := &front.Route{Route: session.Route{Name: accept}, Origins: new(origin.Policy)}
		if isProtected {
			route.Origins.Constraints = []origin.Constraint{{Origin: "https://app.example:443"}}
		}
		route.Path, route.HasWildcard, route.Ownership = u.Path, u.IsWildcard(), &resolve.Ownership{Restricts: isProtected, IsForAnyHost: u.Anywhere()}
		r.add(u, binding{u.Path, resolve.KindHTTP, route}, false)
	}
	for _, tt := range []struct{ host, path, want string }{
		{"a.app.test", "/ADMIN/", "a.app.test/admin/"},
		{"a.app.test", "/admin;v=1/x", "a.app.test/admin/"},
		{"a.app.test", "/staff%2Fx", "*.app.test/staff/"},
		{"shop.example", "/ADMIN/", "shop.example/admin/"},
		{"127.0.0.1", "/ADMIN/", "127.0.0.1/admin/"},
		{"a.app.test", "/administration/", ""},
		{"b.app.test", "/ADMIN/", ""},
		{"own.app.test", "/staff/", ""},
		{"other.example", "/admin/", ""},
		{"shop.example:1", "/admin/", "shop.example/admin/"},
		{"shop.example:1", "/ADMIN/x", "shop.example/admin/"},
		{"b.app.test:1", "/staff/", "*.app.test/staff/"},
		{"own.app.test:1", "/staff/", "own.app.test/"},
	} {
		host, path, got := []byte(tt.host), []byte(tt.path), ""
		owners, _ := r.ownersOf(host, path, resolve.KindHTTP)
		for _, owner := range owners {
			got += owner.Name
		}
		if got != tt.want {
			t.Errorf("%s%s has the rules of %q, want %q", tt.host, tt.path, got, tt.want)
		}
	}
}
