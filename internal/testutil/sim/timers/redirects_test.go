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
				r.request(c.accept + "://" + m.ip + ":8000/app")
			}
			redirectors = slices.Compact(redirectors) // A health check follows a failure, and follows no redirect.
			if !slices.Contains(redirectors, "second") || !slices.Equal(targets, redirectors) {
				r.errorf("%v: the redirects of %v have led to %v", c, redirectors, targets)
			}
		})
	}
}

// Followers may send their clients on to the name that they share with their leader, who is its first address.
func TestRedirectToTheSameURLOrAnotherPortLeavesItsReplica(t *testing.T) {
	for _, location := range []string{"http://replicas.test:80/app", "http://replicas.test:81/moved"} {
		for scheme, kind := range map[string]string{"http": "http.proxy", "ws": "proxy"} {
			simulate(t, func(r *rig) {
				served := 0
				serve := func(w http.ResponseWriter, req *http.Request) {
					served++
					if scheme == "ws" {
						echoMessages(w, req)
					}
				}
				r.serve("leader", serve).Go(func() { http.ListenAndServe(":81", http.HandlerFunc(serve)) })
				r.serve("follower", func(w http.ResponseWriter, req *http.Request) {
					http.Redirect(w, req, location, http.StatusTemporaryRedirect)
				})
				r.SetName("replicas.test", r.Host("leader"), r.Host("follower"))
				m := r.start("gw", service("app", scheme+"://{ip}:8000/app", kind, "connect", scheme+"://replicas.test/app",
					"properties", elements("kz:connect.policy", "round-robin"), "connect-options", elements("http.maximum.redirects", "1")))
				for range 2 {
					r.request(scheme + "://" + m.ip + ":8000/app")
				}
				if served != 2 {
					r.errorf("%s to %s: the leader has served %d of 2 clients", kind, location, served)
				}
				m.wantOnlyAlarms()
			})
		}
	}
}

// request sends a request or a WebSocket handshake, and gives the gateway the time to reach a backend.
func (r *rig) request(uri string) {
	if strings.HasPrefix(uri, "ws") {
		_, err := dial("", uri, nil)
		r.must(err)
	} else if res, err := newBrowser().Get(uri); err == nil {
		res.Body.Close()
	}
	time.Sleep(time.Second)
}
