//go:build linux

package timers

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// A replica's session, and a drain of the others, must outlast a redirect such as the one that adds a slash.
func TestFollowedRedirectStaysAtItsReplica(t *testing.T) {
	for _, c := range []struct{ kind, accept, connect string }{
		{"http.proxy", "http", "http"},
		{"proxy", "http", "http"},
		{"proxy", "ws", "ws"},
		{"proxy", "ws", "wse"},
	} {
		simulate(t, func(r *rig) {
			var redirectors, targets []string
			for _, replica := range []string{"first", "second"} {
				r.serve(replica, func(w http.ResponseWriter, req *http.Request) {
					switch {
					case strings.HasPrefix(req.URL.Path, "/moved"):
						targets = append(targets, replica)
						w.WriteHeader(http.StatusForbidden)
					case strings.HasPrefix(req.URL.Path, "/app"):
						redirectors = append(redirectors, replica)
						http.Redirect(w, req, "/moved", http.StatusTemporaryRedirect)
					}
				})
			}
			r.SetName("replicas.test", r.Host("first"), r.Host("second"))
			m := r.start("gw", service("app", c.accept+"://{ip}:8000/app", c.kind, "connect", c.connect+"://replicas.test/app",
				"properties", elements("kz:connect.policy", "round-robin"), "connect-options", elements("http.maximum.redirects", "1")))
			for range 2 {
				uri := c.accept + "://" + m.ip + ":8000/app"
				if c.accept == "ws" {
					_, err := dial(m.ip+":8000", uri, nil)
					r.must(err)
				} else if res, err := newBrowser().Get(uri); err == nil {
					res.Body.Close()
				}
				time.Sleep(time.Second)
			}
			redirectors = slices.Compact(redirectors) // A health check follows a failure, and follows no redirect.
			if !slices.Contains(redirectors, "second") || !slices.Equal(targets, redirectors) {
				r.errorf("%v: the redirects of %v have led to %v", c, redirectors, targets)
			}
		})
	}
}
