//go:build linux

package smoke

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestRequestsInFlightFinish has 200 requests of 5 s in flight, half over HTTP/1.1 and half over HTTP/2, when the member is
// told to go. All 200 complete, and the member does not wait for its deadline afterwards.
func TestRequestsInFlightFinish(t *testing.T) {
	t.Parallel()
	const requests = 200
	for name, leave := range map[string]func(*harness.Member){
		"SIGTERM": func(m *harness.Member) {
			m.Signal(syscall.SIGTERM)
			if status := m.Exit(harness.Patience); status != 0 {
				m.T.Errorf("exit status %d", status)
			}
		},
		"drain": func(m *harness.Member) { m.Command("drain", "--force", "--deadline", "10m", "--wait") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			arrived, begin := make(chan struct{}, requests), make(chan struct{})
			back := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == "GET" { // its response has begun; that of a POST has not
					io.WriteString(w, "the ")
					w.(http.Flusher).Flush()
				}
				arrived <- struct{}{}
				select {
				case <-begin:
				case <-t.Context().Done():
				}
				time.Sleep(5 * time.Second)
				io.WriteString(w, map[string]string{"GET": "end", "POST": "the end"}[r.Method])
			}))
			t.Cleanup(back.Close)
			r := harness.NewRig(t, 1)
			store, _ := harness.MakeCertificate(t, r.Members[0].IP)
			site := "https://" + r.Members[0].Addr() + "/"
			m := r.Run(0, "<kz:gateway><kz:drain.timeout>10 min</kz:drain.timeout></kz:gateway><security><keystore><file>"+store+"</file></keystore></security>"+
				"<service>"+harness.Elements("name", "site", "accept", site, "connect", back.URL+"/", "type", "http.proxy")+"</service>")
			await := func(n int) {
				for range n {
					select {
					case <-arrived:
					case <-time.After(harness.Patience):
						t.Fatal("a request does not reach the back end")
					}
				}
			}
			var all sync.WaitGroup
			for major := 1; major <= 2; major++ {
				c := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: major == 2}}
				for i := range requests / 2 {
					all.Go(func() {
						if err := expectTheEnd(t, c, []string{"GET", "POST"}[i%2], site, major); err != nil {
							t.Errorf("request %d over HTTP/%d: %v", i, major, err)
						}
					})
					if i == 0 { // the others over HTTP/2 share its connection
						await(1)
					}
				}
				await(requests/2 - 1)
			}
			close(begin)
			leave(m)
			all.Wait()
		})
	}
}

func expectTheEnd(t *testing.T, c *http.Client, method, url string, major int) error {
	request, _ := http.NewRequestWithContext(t.Context(), method, url, nil)
	response, err := c.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if text, err := io.ReadAll(response.Body); err != nil || string(text) != "the end" || response.ProtoMajor != major {
		return fmt.Errorf("%s %s %q, %v", response.Proto, response.Status, text, err)
	}
	return nil
}
