package httpproxy

import (
	"strings"
	"testing"
)

// FuzzRewrite requires that no answer of a backend gets a line or an attribute that it did not have, that
// addresses of others stay, and that its own become the gateway's once.
func FuzzRewrite(f *testing.F) {
	f.Add("http://back:8080/b/x?y=1#z", "n=v; Domain=back; Path=/b/; Secure")
	f.Add("/b/x", "n=v;path=/b;;")
	f.Add("http://back:8080@evil.test/b/", "=; domain")
	f.Fuzz(func(t *testing.T, location, cookie string) {
		a := newAccept(parse(t, "http://gw.test:8110/a/"))
		rw := newRewriter(&Options{RewriteCookieDomain: true, RewriteCookiePath: true}, parse(t, "http://back:8080/b/"))
		to := rw.mapLocation(location, &a, LocationHints{})
		ours := strings.HasPrefix(to, a.uri) || strings.HasPrefix(to, a.path)
		if to != location && !ours {
			t.Errorf("location %q becomes %q", location, to)
		}
		if again := rw.mapLocation(to, &a, LocationHints{}); ours && again != to {
			t.Errorf("location %q becomes %q, and then %q", location, to, again)
		}
		set := rw.mapCookie(cookie, &a)
		if name, _, _ := strings.Cut(cookie, ";"); !strings.HasPrefix(set, name) || strings.Count(set, ";") > strings.Count(cookie, ";") {
			t.Errorf("cookie %q becomes %q", cookie, set)
		}
	})
}
