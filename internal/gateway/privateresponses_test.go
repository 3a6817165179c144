package gateway

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestResponseBehindACookieLoginIsPrivate(t *testing.T) {
	t.Parallel()
	root, login := t.TempDir(), localAddr(t)
	for name, size := range map[string]int{"small.pdf": 10, "large.pdf": 2 << 20, "page.html": 10} {
		if err := os.WriteFile(filepath.Join(root, name), make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	serve(t, login, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	realm, authorization := jwtRealm(t)
	cookie := "Cookie: sso=" + strings.TrimPrefix(authorization, "Bearer ")
	for name, c := range map[string]struct {
		security, rule, credential string
		want                       []string
	}{
		"forward authentication": {"", acceptOptions("<kz:forward.auth>http://" + login + "/</kz:forward.auth>"), cookie, []string{"private"}},
		"realm with a cookie":    {strings.Replace(realm, "<login-modules>", "<http-cookie>sso</http-cookie><login-modules>", 1), anyUser, cookie, []string{"private"}},
		"realm without a cookie": {realm, anyUser, "Authorization: " + authorization, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, back := localAddr(t), localAddr(t)
			serve(t, back, http.HandlerFunc(serveWithPolicy))
			proxy := func(path, more string) string {
				return serviceXML(path, "http.proxy", "http://"+at+path, "<connect>http://"+back+path+"</connect>"+more)
			}
			files := properties("<directory>file://" + root + "</directory><kz:revalidate>html</kz:revalidate>")
			start(t, c.security+proxy("/", "")+proxy("/app/", c.rule)+serviceXML("files", "directory", "http://"+at+"/files/", files+c.rule))
			for path, want := range map[string][]string{
				"/app/report": c.want, "/APP/report": c.want, "/files/small.pdf": c.want, "/files/large.pdf": c.want,
				"/app/asset": {"public, max-age=60"}, "/files/page.html": {"no-cache"}, "/app/unchanged": nil, "/report": nil,
			} {
				req := testkit.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+at+path, http.NoBody))
				header, value, _ := strings.Cut(c.credential, ": ")
				req.Header.Set(header, value)
				req.Close = true
				res := testkit.Must(http.DefaultClient.Do(req))
				_, _ = io.Copy(io.Discard, res.Body)
				_ = res.Body.Close()
				if got := res.Header["Cache-Control"]; res.StatusCode >= http.StatusBadRequest || !slices.Equal(got, want) {
					t.Errorf("%s: status %d with Cache-Control %q, want %q", path, res.StatusCode, got, want)
				}
			}
		})
	}
}

func serveWithPolicy(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/app/asset":
		w.Header().Set("Cache-Control", "public, max-age=60")
	case "/app/unchanged":
		w.WriteHeader(http.StatusNotModified)
	}
}
