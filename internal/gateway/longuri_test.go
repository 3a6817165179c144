package gateway

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestURILimitCanBeRaised(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		log, backend, plain := new(testkit.Log), backendURL(t, echoTarget), localAddr(t)
		startWith(t, log, s.security+
			httpProxyAt("raised", s.url+"/", backend, "<accept-options><kz:http.uri.max>40k</kz:http.uri.max></accept-options>")+
			httpProxyAt("lowered", "http://"+plain+"/lowered/", backend, "<accept-options><kz:http.uri.max>1k</kz:http.uri.max></accept-options>")+
			httpProxyAt("default", "http://"+plain+"/", backend, ""))
		target := func(size int) string { return "/?q=" + strings.Repeat("~", size-len("/?q=")) }
		for _, size := range []int{10_000, 40 << 10} { // the second needs CONTINUATION frames
			if status, got := s.get(target(size)); status != 200 || got != target(size) {
				t.Errorf("a URI of %d bytes: status %d, and the backend got %d bytes", size, status, len(got))
			}
		}
		if status, _ := s.get(target(40<<10 + 1)); status != 414 {
			t.Errorf("a URI over the limit: status %d, want 414", status)
		}
		eventually(t, "the log names the option", func() bool { return strings.Contains(log.String(), "raise kz:http.uri.max") })
		for size, want := range map[int]int{8192: 200, 8193: 414} {
			if r := get(t, plain, target(size), plain); r.StatusCode != want {
				t.Errorf("a URI of %d bytes at a port with the default: %s, want %d", size, r.Status, want)
			}
		}
	})
}

// wantRefused fails unless the configuration is refused with a message that contains text.
func wantRefused(t *testing.T, body, text string) {
	t.Helper()
	if cfg, faults := check.Load(writeConfig(t, body), conf.Options{}); cfg != nil || !strings.Contains(faults.String(), text) {
		t.Errorf("%s: got %q, want an error with %q", body, faults, text)
	}
}

func TestURILimitMustFitIntoTheHeaderLimit(t *testing.T) {
	t.Parallel()
	wantRefused(t, echoAt("echo", "ws://127.0.0.1:1/", "<kz:http.uri.max>64k</kz:http.uri.max>"), "does not fit into <kz:http.header.max>")
}
