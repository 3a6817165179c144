package gateway

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestLocationIsMappedBackToTheAccept(t *testing.T) {
	t.Parallel()
	const (
		public   = "<connect-options><kz:connect.host>public</kz:connect.host></connect-options>"
		inject   = "<properties><use-forwarded>inject</use-forwarded></properties>"
		prefixed = "<properties><kz:request.header.set>X-Forwarded-Prefix: /app</kz:request.header.set></properties>"
		pinned   = "<properties><location-mapping><from>http://gw.test/x</from><to>http://gw.test/x</to></location-mapping></properties>"
	)
	for _, tt := range []struct {
		name, base, options, neighbor string
		locations                     map[string]string // "" for unchanged
	}{
		{"by default", "/", "", "", map[string]string{
			"http://BACKEND/app/home": "http://gw.test:80/app/home", "/login": "/app/login", "/app/home": "", "http://gw.test/login": "",
		}},
		{"the backend is told its prefix", "/", prefixed + public, "", map[string]string{
			"http://BACKEND/app/home": "http://gw.test:80/app/home", "http://gw.test/app/home": "", "http://gw.test/login": "",
		}},
		{"public host", "/", public, "", map[string]string{
			"http://gw.test/login?a=b": "http://gw.test/app/login?a=b", "https://GW.test:443": "https://GW.test:443/app/",
			"http://gw.test/app/home": "", "http://gw.test/app?a=b": "", "http://gw.test:81/login": "", "http://other.test/login": "",
		}},
		{"injected host", "/", inject, "", map[string]string{"http://gw.test/login": "http://gw.test/app/login"}},
		{"beside another service", "/", public, "/auth/", map[string]string{
			"http://gw.test/auth/login": "", "http://gw.test/author": "http://gw.test/app/author",
		}},
		{"beside a service for all paths", "/", public, "/", map[string]string{"http://gw.test/login": ""}},
		{"with a connect path", "/b/", public, "/", map[string]string{"http://gw.test/b/x": "http://gw.test/app/x", "http://gw.test/c/x": ""}},
		{"with a mapping", "/", pinned + public, "", map[string]string{"http://gw.test/x": ""}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			at, back := freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1")
			serve(t, back, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Location", strings.Replace(r.Header.Get("Redirect-To"), "BACKEND", back, 1))
				w.WriteHeader(http.StatusFound)
			}))
			bind := "<accept-options><tcp.bind>" + at + "</tcp.bind></accept-options>"
			services := httpProxyAt("app", "http://gw.test/app/", "http://"+back+tt.base, tt.options+bind)
			if tt.neighbor != "" {
				services += httpProxyAt("neighbor", "http://gw.test"+tt.neighbor, "http://"+back+"/", bind)
			}
			start(t, services)
			for sent, want := range tt.locations {
				if want == "" {
					want = sent
				}
				if got := get(t, at, "/app/", "gw.test", "Redirect-To: "+sent).Header.Get("Location"); got != want {
					t.Errorf("%s becomes %s, want %s", sent, got, want)
				}
			}
		})
	}
}
