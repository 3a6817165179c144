//go:build linux

package httpproxy

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// oneNginx answers with its name, and keeps connections.
const oneNginx = "daemon off; master_process off; pid %[1]s.pid; error_log stderr; events {} http { access_log off; server { listen %[2]s; location / { return 200 %[1]s; } } }"

// TestWebServerIsKilled kills one of three web servers under load and starts it again: no request that may be repeated
// fails, whether it was under way or comes later, and the server gets its share again.
//
//ci:must-run // a web server that fails costs none of the requests that may be repeated
func TestWebServerIsKilled(t *testing.T) {
	t.Parallel()
	path := harness.Installed(t, "nginx", "nginx")
	for _, policy := range []string{"in-order", "least-connections", "round-robin", "hash"} {
		t.Run(policy, func(t *testing.T) {
			r := harness.NewRig(t, 1)
			connects, run := "", make([]func() *harness.Process, 3)
			for i := range run {
				name, at := fmt.Sprint("nginx", i), fmt.Sprintf("%s.%d:%d", r.Network, 240+i, harness.FreePort())
				if err := os.WriteFile(filepath.Join(r.Dir, name+".conf"), fmt.Appendf(nil, oneNginx, name, at), 0o600); err != nil {
					t.Fatal(err)
				}
				run[i] = func() *harness.Process {
					p := harness.Start(t, r.Dir, name, nil, path, "-p", r.Dir, "-c", name+".conf", "-e", "stderr")
					harness.Eventually(t, harness.Patience, func() bool { c, err := harness.Plain(at); return err == nil && c.Close() == nil }, name+" does not listen")
					return p
				}
				connects += harness.Elements("connect", "http://"+at+"/")
			}
			first := run[0]()
			run[1]()
			run[2]()
			by := harness.Props("kz:connect.policy", policy)
			if policy == "hash" {
				by = harness.Props("kz:connect.policy", policy, "kz:connect.hash", "header:User-Agent")
			}
			m := r.Run(0, harness.Svc("shop", "http.proxy", "http", "/", connects, by))

			var answered [3]atomic.Int64
			var failed atomic.Int64
			ask := func(client *http.Client, user int) { // another one each time, so that the hash spreads them
				q, _ := http.NewRequestWithContext(r.Ctx, http.MethodGet, "http://"+m.Addr()+"/", nil)
				q.Header.Set("User-Agent", fmt.Sprint("user ", user))
				a, err := client.Do(q)
				if err != nil {
					t.Error(err)
					return
				}
				defer a.Body.Close()
				var by int
				if b, err := io.ReadAll(a.Body); err == nil && a.StatusCode == http.StatusOK {
					if _, err := fmt.Sscanf(string(b), "nginx%d", &by); err == nil {
						answered[by].Add(1)
						return
					}
				}
				if failed.Add(1) < 5 {
					t.Error(a.Status)
				}
			}
			answers := func(by int) bool { // anew
				before := answered[by].Load()
				return harness.Holds(harness.Patience, func() bool { return answered[by].Load() > before+20 })
			}
			var users sync.WaitGroup
			ended := make(chan struct{})
			for range 8 {
				users.Go(func() {
					client := &http.Client{Transport: new(http.Transport)}
					defer client.CloseIdleConnections()
					for user := 0; ; user++ {
						select {
						case <-ended:
							return
						default:
							ask(client, user)
						}
					}
				})
			}
			for range 2 {
				if !answers(0) {
					t.Error("the first server gets no requests")
				}
				first.Kill()
				if !answers(1) {
					t.Error("the second server gets no requests")
				}
				first = run[0]()
			}
			if !answers(0) {
				t.Error("the first server gets no requests any more")
			}
			close(ended)
			users.Wait()
			if n := failed.Load(); n > 0 {
				t.Errorf("%d requests failed, %d, %d and %d did not", n, answered[0].Load(), answered[1].Load(), answered[2].Load())
			}
		})
	}
}
