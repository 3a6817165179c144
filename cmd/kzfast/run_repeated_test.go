//go:build linux

package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestRunServesFrontsThatDifferInPortSchemeAndPath(t *testing.T) {
	t.Parallel()
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.Path) }))
	defer backend.Close()
	occupied := httptest.NewServer(http.NotFoundHandler())
	defer occupied.Close()
	s, shared := newShell(t, "KZFAST_DATA_DIR=data"), freeport.At(t, "127.0.0.1")
	fronts := []string{"https://" + freeport.At(t, "127.0.0.1") + "/", "http://" + freeport.At(t, "127.0.0.1") + "/", "http://" + shared + "/a/", "http://" + shared + "/b/"}
	args := []string{"run", "--behind", backend.URL, "--grace", "30s", "--front", occupied.URL}
	for _, front := range fronts {
		args = append(args, "--front", front)
	}
	s.start("", args...)
	roots := x509.NewCertPool()
	_, authority := certs.FilesFor("127.0.0.1")
	roots.AppendCertsFromPEM([]byte(contentOf(t, filepath.Join(s.dir, "data", authority))))
	for _, http2 := range []bool{false, true} {
		via := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: http2}
		for _, front := range fronts {
			if resp, got := fetch(t, via, front+"page"); got != "/page" {
				t.Errorf("%s by %s: got %s %q, want /page", front, resp.Proto, resp.Status, got)
			}
		}
		via.CloseIdleConnections()
	}
}

// certificateFile writes a certificate for a.test with its key, and returns the path.
func certificateFile(t *testing.T) string {
	t.Helper()
	pem := filepath.Join(t.TempDir(), "a.pem")
	store, _, err := certs.Make(time.Now().AddDate(1, 0, 0), "a.test")
	if err := errors.Join(err, os.WriteFile(pem, store, 0o600)); err != nil {
		t.Fatal(err)
	}
	return pem
}

func TestRunRefusesConflictingValuesOfARepeatedFlag(t *testing.T) {
	t.Parallel()
	pem := certificateFile(t)
	type list = []string
	for _, tt := range []struct {
		flags newFlags
		want  string
	}{
		{newFlags{fronts: list{"wss://a.test:81", "ws://a.test:81"}}, "with and without TLS"},
		{newFlags{fronts: list{"b.test:81", "a.test:81"}, certificates: list{pem, pem}}, "no certificate for b.test"},
		{newFlags{fronts: list{"a.test:81"}, certificates: list{"gone.pem", pem}}, "--certificate: gone.pem"},
		{newFlags{hosts: list{"127.0.0.1", "127.0.0.1"}}, "127.0.0.1 is listed twice"},
		{newFlags{pages: list{"none", "https://a.test"}}, `"none" is not an origin`},
	} {
		f := filelessFlags{newFlags: tt.flags}
		_, err := f.configure(&conf.Options{Define: map[string]string{}}, io.Discard)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: got %v, want an error with %q", tt.flags, err, tt.want)
		}
	}
}

func TestNotesOfRun(t *testing.T) {
	t.Parallel()
	pem := certificateFile(t)
	type list = []string
	for _, tt := range []struct {
		flags      newFlags
		name, note string
	}{
		{newFlags{fronts: list{":8080", ":9090"}}, "flags-0.0.0.0-9090", ""},
		{newFlags{fronts: list{"ws://a.test", "ws://b.test"}}, "flags-a.test-80", ""},
		{newFlags{fronts: list{"a.test"}, certificates: list{pem}}, "flags-a.test-443", "add --no-redirect"},
		{newFlags{fronts: list{"a.test"}, certificates: list{pem}, noRedirect: true}, "flags-a.test-443", ""},
	} {
		f := filelessFlags{newFlags: tt.flags}
		name, err := f.configure(&conf.Options{Define: map[string]string{}}, io.Discard)
		var said strings.Builder
		printNotes(&said, "json", f.notes)
		if err != nil || name != tt.name || !strings.Contains(said.String(), tt.note) || json.Valid([]byte(said.String())) != (tt.note != "") {
			t.Errorf("%+v: got %s, %q, %v; want %s, %q", tt.flags, name, f.notes, err, tt.name, tt.note)
		}
	}
}
