package httpproxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// Like cmux, the backend gives a whole connection to the server that its first request is for.
func TestGRPCAndGRPCWebShareNoConnection(t *testing.T) {
	t.Parallel()
	var servers sync.Map
	back, conns := startHTTP2Backend(t, func(w http.ResponseWriter, r *http.Request) {
		server, _ := servers.LoadOrStore(r.RemoteAddr, r.Header.Get("Content-Type"))
		fmt.Fprint(w, server)
	})
	r := serveGRPC(t, Options{}, back)
	for i := range 6 {
		want := []string{"application/grpc", "application/grpc-web"}[i%2]
		resp, err := (&http.Client{Transport: r.client}).Post(r.url+"Echo", want, nil)
		check(t, err)
		if got := bodyOf(t, resp); got != want {
			t.Errorf("a request of %s has reached the server for %s", want, got)
		}
	}
	if n := conns.Load(); n != 2 {
		t.Errorf("%d backend connections, want 2", n)
	}
}

func TestGRPCBackendAnnouncesMoreThanItSends(t *testing.T) {
	t.Parallel()
	back, _ := startHTTP2Backend(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "1000")
		fmt.Fprint(w, "four")
	})
	r := serveGRPC(t, Options{}, back)
	client := &http.Client{Transport: r.client}
	resp, err := client.Head(r.url)
	if check(t, err); resp.ContentLength != 1000 {
		t.Errorf("HEAD has the length %d, want 1000", resp.ContentLength)
	}
	wantCutResponse(t)(client.Get(r.url))
}

func TestFrozenGRPCBackendEndsItsStream(t *testing.T) {
	t.Parallel()
	back := startScriptedBackend(t, func(s scriptedConn) {
		stream, _ := s.readCall()
		s.writeHeaders(stream, false, ":status", "200")
		<-t.Context().Done()
	})
	r := serveGRPC(t, Options{PingInterval: 100 * time.Millisecond, PingTimeout: 100 * time.Millisecond}, back)
	wantCutResponse(t)(r.start(t.Context(), "Watch", strings.NewReader("x")))
}

// wantCutResponse returns a check that fails for a complete and successful response.
func wantCutResponse(t *testing.T) func(*http.Response, error) {
	return func(resp *http.Response, err error) {
		t.Helper()
		if err != nil {
			return
		}
		defer resp.Body.Close()
		if body, err := io.ReadAll(resp.Body); err == nil && resp.StatusCode == http.StatusOK {
			t.Errorf("got a complete response %q", body)
		}
	}
}
