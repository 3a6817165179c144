//go:build linux

package reload

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The public service serves /APP/report, under the login of /app/.
func TestResponseBehindAnOwnersCookieLoginStaysPrivate(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		reached, reloaded := make(chan struct{}, 8), make(chan struct{})
		release := sync.OnceFunc(func() { close(reloaded) })
		login := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		t.Cleanup(login.Close)
		app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/APP/report" {
				reached <- struct{}{}
				<-reloaded
			}
		}))
		t.Cleanup(app.Close)
		t.Cleanup(release)
		m := harness.NewRig(t, 1).Run(0, harness.Svc("site", "http.proxy", "http", "/", harness.Elements("connect", app.URL+"/"), "")+
			harness.Svc("app", "http.proxy", "http", "/app/", harness.Elements("connect", app.URL+"/app/"), harness.Options("kz:forward.auth", login.URL)))

		c, err := net.Dial("tcp", m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(2 * harness.Patience))
		fmt.Fprintf(c, "GET /APP/report HTTP/1.1\r\nHost: %s\r\n\r\n", m.Addr())
		select {
		case <-reached:
		case <-time.After(harness.Patience):
			t.Fatal("the request does not reach the backend")
		}
		m.Reload()
		release()
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if got := res.Header.Get("Cache-Control"); res.StatusCode != http.StatusOK || got != "private" {
			t.Errorf("status %d with Cache-Control %q, want 200 with private", res.StatusCode, got)
		}
	})
}
