package client

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A proxy sends its 101 first, keeps the client in its wait queue, and closes it if no backend has become free.
func TestWaitingInVainForABackendKeepsTheBackoff(t *testing.T) {
	t.Parallel()
	b := retrier{Retry: Retry{}.withDefaults(), rand: func() float64 { return 1 }}
	full := &CloseError{Code: wsproto.CodeTryAgainLater}
	for want := b.Base; want < b.Cap; want *= 2 {
		b.opened(30*time.Second, false, full)
		if got := b.next(full); got != want {
			t.Fatalf("waits up to %v, want %v", got, want)
		}
	}
	if b.opened(30*time.Second, true, full); b.next(full) != b.Base {
		t.Error("a connection that was served does not reset the backoff")
	}
}

// A busyGateway begins a stream, and refuses all later requests for it with Retry-After.
type busyGateway struct {
	header     http.Header
	body       io.Reader
	retryAfter string

	mu      sync.Mutex
	refused []time.Time
}

func (g *busyGateway) RoundTrip(req *http.Request) (*http.Response, error) {
	what := req.Header.Get(sessionHeader)
	if what == "stream" {
		return &http.Response{StatusCode: http.StatusOK, Header: g.header, Body: io.NopCloser(g.body)}, nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !strings.HasSuffix(what, "cancel") {
		g.refused = append(g.refused, time.Now())
	}
	return &http.Response{StatusCode: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {g.retryAfter}}, Body: http.NoBody}, nil
}

func TestStreamsHonorRetryAfter(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		acks       bool
		retryAfter string
		least      time.Duration
	}{
		"a return":                {false, "2", 2 * time.Second},
		"an acknowledgement":      {true, "2", 2 * time.Second},
		"beyond the grace period": {false, "3600", 7500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			late := 0
			for range 50 {
				g := &busyGateway{header: http.Header{sessionHeader: {"ID SECRET 30000"}}, body: iotest.ErrReader(io.ErrUnexpectedEOF), retryAfter: tt.retryAfter}
				if tt.acks {
					g.header.Set(ackHeader, "1")
				}
				res, err := (&Transport{Base: g}).RoundTrip(httptest.NewRequest(http.MethodGet, "http://127.0.0.1/", nil))
				if err != nil {
					t.Fatal(err)
				}
				if tt.acks {
					time.Sleep(time.Minute)
				} else {
					io.ReadAll(res.Body)
				}
				res.Body.Close()
				synctest.Wait()
				gap := g.refused[1].Sub(g.refused[0])
				if gap < tt.least || gap >= 2*tt.least {
					t.Fatalf("%s: retried after %v, want %v and up to as much again", name, gap, tt.least)
				}
				if gap > tt.least*3/2 {
					late++
				}
			}
			if late == 0 || late == 50 {
				t.Errorf("%s: %d of 50 retries are in the second half of the window", name, late)
			}
		})
	}
}

func TestWebSocketReturnHonorsRetryAfter(t *testing.T) {
	t.Parallel()
	arrivals := make(chan time.Time, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if arrivals <- time.Now(); len(arrivals) == cap(arrivals) {
			w.WriteHeader(http.StatusNotFound) // ends the attempts
			return
		}
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer server.Close()
	d, err := newDialer("ws"+strings.TrimPrefix(server.URL, "http"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	s := &resumable{grace: time.Hour, dialer: d.forResume("ID", nil)}
	if _, end := s.resume(context.Background(), replacement{}); end == nil || len(arrivals) != 2 {
		t.Fatalf("got %v after %d attempts", end, len(arrivals))
	}
	if first := <-arrivals; (<-arrivals).Sub(first) < time.Second {
		t.Error("the second attempt came before Retry-After")
	}
}
