package gateway

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const forwardsDots = "<properties><kz:request.dot.segments>forward</kz:request.dot.segments></properties>"

func TestDotSegmentsAreForwardedWhereTheyStayInTheirRoute(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		log, backend := new(testkit.Log), backendURL(t, echoTarget)
		dead := "<connect>http://" + localAddr(t) + "/other/</connect>" // a failover rewrites the path
		startWith(t, log, s.security+httpProxyAt("s3", s.url+"/", backend, forwardsDots)+httpProxyAt("admin", s.url+"/admin/", backend+"admin/", "")+
			serviceXML("matrix", "http.proxy", s.url+"/matrix/", dead+"<connect>"+backend+"v3/</connect>"+forwardsDots))
		for target, want := range map[string]string{
			"/bucket/./a.txt?x=..":   "/bucket/./a.txt?x=..",
			"/bucket/a/../b":         "/bucket/a/../b",
			"//bucket//a//":          "//bucket//a//",
			"/bucket/%2E/a":          "/bucket/%2E/a",
			"/matrix/state/.%2Ffile": "/v3/state/.%2Ffile",
		} {
			if status, got := s.get(target); status != 200 || got != want {
				t.Errorf("%s: status %d, and the backend got %q, want %q", target, status, got, want)
			}
		}
		for _, target := range []string{"/bucket/../admin/", "/./admin/", "/Admin/./x", "/admin/./x", "/matrix/../x", "/matrix/..%2Fx", "/;get/bucket/./x"} {
			if status, got := s.get(target); status != 400 {
				t.Errorf("%s: %d %q, want 400", target, status, got)
			}
		}
		eventually(t, "the log names the option", func() bool { return strings.Contains(log.String(), "kz:request.dot.segments") })
	})
}

func TestDotSegmentsReachNoOtherService(t *testing.T) {
	t.Parallel()
	s, at := newStage(t), localAddr(t)
	start(t, httpProxyAt("s3", "http://"+at+"/", backendURL(t, echoTarget), forwardsDots)+s.directory("http://"+at+"/files/", "", "")+
		serviceXML("chat", "proxy", "ws://"+at+"/chat/", "<connect>ws://"+localAddr(t)+"/</connect><connect-options><kz:connect.request>client</kz:connect.request></connect-options>"))
	for _, target := range []string{"/files/./page.html", "/chat/./room", "/chat/;e/../cb", "/x/../chat/"} {
		for _, lines := range [][]string{nil, upgradeHeaders} {
			if r := get(t, at, target, at, lines...); r.StatusCode != 400 {
				t.Errorf("%s, handshake %v: %s, want 400", target, lines != nil, r.Status)
			}
		}
	}
}

func TestDotSegmentsExcludeForwardAuthentication(t *testing.T) {
	t.Parallel()
	wantRefused(t, httpProxyAt("s3", "http://127.0.0.1:1/", "http://127.0.0.1:2/", forwardsDots+forwardAuthAt("http://127.0.0.1:3/")), "could get round the server's rules")
}

func forwardAuthAt(url string) string {
	return "<accept-options><kz:forward.auth>" + url + "</kz:forward.auth></accept-options>"
}
