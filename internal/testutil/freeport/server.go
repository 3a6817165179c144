package freeport

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// NewServer is [httptest.NewServer] at a port of [New]. The system hands out an ephemeral port again as soon as it is
// closed, so the retries and health checks for one test's stopped backend would reach the backend of another.
func NewServer(t testing.TB, h http.Handler) *httptest.Server {
	t.Helper()
	s := NewUnstartedServer(t, h)
	s.Start()
	return s
}

// NewUnstartedServer is [httptest.NewUnstartedServer] at a port of [New].
func NewUnstartedServer(t testing.TB, h http.Handler) *httptest.Server {
	t.Helper()
	l, err := net.Listen("tcp", At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	return &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
}
