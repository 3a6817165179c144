package httpproxy

import (
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// What the operator reads of a back end agrees with what became of each connection.
func TestBackEndFigures(t *testing.T) {
	answer := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	for _, tt := range []struct {
		name, uri string
		want      outage.Result
	}{
		{"plain", startBackend(t, answer), outage.OK},
		{"gone", "http://" + gone(t).String() + "/", outage.Refused},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h, addr := serve(t, tt.uri, Options{})
			for range 2 {
				get(t, addr, "/a/")
			}
			b := h.Pool().Backends()[0]
			f := b.Summary()
			tries, open := uint64(2), int64(0)
			if tt.want == outage.OK {
				tries, open = 1, 1 // the second request uses the first one's connection
			}
			for r, n := range f.Connects {
				if want := tries; outage.Result(r) == tt.want && n != want || outage.Result(r) != tt.want && n != 0 {
					t.Errorf("connects: %v, want %d %v", f.Connects, want, tt.want)
				}
			}
			if f.Connections != open || f.Up != (tt.want == outage.OK) {
				t.Errorf("figures %+v", f)
			}
			h.Stop()
			for end := time.Now().Add(20 * time.Second); b.Summary().Connections != 0; time.Sleep(time.Millisecond) {
				if time.Now().After(end) {
					t.Fatalf("still connected: %+v", b.Summary())
				}
			}
		})
	}
}

// Fifty requests at a time need fifty connections once, not again and again.
func TestConnectionsAreUsedAgain(t *testing.T) {
	const crowd, rounds = 50, 3
	arrived, leave := make(chan bool), make(chan bool)
	h, addr := serve(t, startBackend(t, func(http.ResponseWriter, *http.Request) {
		arrived <- true
		<-leave
	}), Options{KeepAliveTimeout: time.Hour})
	for range rounds {
		var all sync.WaitGroup
		for range crowd {
			all.Go(func() { get(t, addr, "/a/") })
		}
		for range crowd {
			<-arrived
		}
		for range crowd {
			leave <- true
		}
		all.Wait()
	}
	if n := h.Pool().Backends()[0].Summary().Connects[outage.OK]; n != crowd {
		t.Errorf("%d connections for %d rounds of %d requests", n, rounds, crowd)
	}
}

// A server that says for how long it keeps idle connections has them for less than that.
func TestServersPatience(t *testing.T) {
	h := New(Options{KeepAliveTimeout: 4 * time.Second})
	for said, want := range map[string]time.Duration{
		"": 4 * time.Second, "timeout=5": 4 * time.Second, "timeout=5, max=100": 4 * time.Second, "max=3,timeout=2": time.Second, "timeout=1": time.Second / 2, "timeout=x": 4 * time.Second,
	} {
		var r http1.Response
		if _, err := r.ParseLoose([]byte("HTTP/1.1 200 OK\r\nKeep-Alive: " + said + "\r\n\r\n")); err != nil {
			t.Fatal(err)
		}
		if got, _ := h.idleTimeoutOf(&r); got != want {
			t.Errorf("%q: %v, want %v", said, got, want)
		}
	}
}

// An address that cannot be reached costs one request a moment, and no other.
func TestAddressThatFailsIsPassedOver(t *testing.T) {
	works := startBackend(t, func(http.ResponseWriter, *http.Request) {})
	h, addr := serve(t, "", Options{Targets: []Target{target(t, works, gone(t), netip.MustParseAddrPort(parse(t, works).Host))}, NoKeepAlive: true})
	for range 3 {
		if r := get(t, addr, "/a/"); r.StatusCode != 200 {
			t.Error(r.Status)
		}
	}
	if n := h.Pool().Backends()[0].Summary().Connects; n[outage.Refused] != 1 || n[outage.OK] != 3 {
		t.Errorf("connects %v, want 3 that succeeded and 1 refused", n)
	}
}

// gone is where nothing listens.
func gone(t testing.TB) netip.AddrPort {
	t.Helper()
	return netip.MustParseAddrPort(freeport.At(t, "127.0.0.1"))
}
