//go:build linux

package reload

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Upgrades meet the requests of busy clients in phases that no script would choose.
func TestBusyHTTPClientsLoseNothingInUpgrades(t *testing.T) {
	t.Parallel()
	s := newSlowSiteWaiting(t, "30 seconds")
	content := writeRandom(t, filepath.Join(s.root, "file"), 1_100_000)
	ctx, done := t.Context(), make(chan struct{})
	var clients sync.WaitGroup
	var posts, responses atomic.Int64
	fetch := func(c *http.Client, method, url string, body, want []byte) error {
		q, _ := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
		r, err := c.Do(q)
		if err != nil {
			return err
		}
		defer r.Body.Close()
		got, err := io.ReadAll(r.Body)
		if err == nil && !bytes.Equal(got, want) {
			err = fmt.Errorf("%s%s with %d bytes that are not the %d expected", integrity.MarkIf(r.StatusCode == http.StatusOK), r.Status, len(got), len(want))
		}
		return err
	}
	for i := range 6 {
		base, transport := "https://"+s.secure, &http.Transport{ForceAttemptHTTP2: i%3 == 2, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		if i%3 == 0 {
			base = "http://" + s.Addr()
		}
		method, url, body, want := http.MethodGet, base+"/files/file", []byte(nil), content
		if i < 3 {
			method, url, body, want = http.MethodPost, base+"/app/mirror", content[:200_000], content[:200_000]
		}
		clients.Go(func() {
			defer transport.CloseIdleConnections()
			for c := (&http.Client{Transport: transport, Timeout: harness.Patience}); ; responses.Add(1) {
				select {
				case <-done:
					return
				default:
				}
				if body != nil {
					posts.Add(1)
				}
				if err := fetch(c, method, url, body, want); err != nil {
					t.Errorf("client %d, %s %s: %v", i, method, url, err)
					return
				}
			}
		})
	}
	stop := sync.OnceFunc(func() { close(done); clients.Wait() })
	defer stop()
	for range 5 {
		before := responses.Load()
		harness.Eventually(t, harness.Patience, func() bool { return t.Failed() || responses.Load() > before+12 }, "no responses")
		upgrade(s.Member)
	}
	stop()
	if got := s.app.count("/mirror"); got != int(posts.Load()) {
		t.Errorf(integrity.Marker+"the backend has got %d of %d requests", got, posts.Load())
	}
	s.AwaitGauges("gateway_http_requests_in_flight", "gateway_sessions")
}
