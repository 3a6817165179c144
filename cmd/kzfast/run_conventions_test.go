//go:build linux

package main

import (
	"io"
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestKaazingConventionsFlag(t *testing.T) {
	t.Parallel()
	backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Method+" "+r.RequestURI)
	}))
	t.Cleanup(backend.Close)
	for mode, want := range map[string]string{"": "GET /;delete/x", "on": "DELETE /x", "off": "GET /;delete/x"} {
		front := "http://" + freeport.At(t, "127.0.0.1")
		newShell(t, "KZFAST_KAAZING_CONVENTIONS="+mode).start("", "run", "--front", front, "--behind", backend.URL)
		if _, got := fetch(t, http.DefaultTransport, front+"/;delete/x", "X-Origin", "a", "X-Origin-a", "a"); got != want {
			t.Errorf("with %q: the backend has received %q, want %q", mode, got, want)
		}
	}
}
