//go:build linux

package compatibility

import (
	"compress/gzip"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Compressed responses go through a rollback and an upgrade.
func TestUpgradeKeepsCompressedResponses(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	r, root := harness.NewRig(t, 1), t.TempDir()
	m := r.Members[0]
	noise := make([]byte, downloadBytes/2)
	_, _ = rand.Read(noise)
	s := &downloadSite{Member: m, secure: m.IP + ":" + harness.Itoa(harness.FreePort()), content: hex.AppendEncode(nil, noise)}
	if err := os.WriteFile(filepath.Join(root, "file.txt"), s.content, 0o600); err != nil {
		t.Fatal(err)
	}
	backend := newWebServer(t, r, func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/chunked" {
			w.Header().Set("Content-Length", harness.Itoa(len(s.content)))
		}
		_, _ = w.Write(s.content)
	})
	store, _ := harness.MakeCertificate(t, m.IP)
	config := func(options string) string {
		overTLS := func(path string) string { return harness.Elements("accept", "https://"+s.secure+path) }
		return harness.Elements("kz:gateway", harness.Elements("kz:kernel.buffer", "64k"),
			"security", harness.Elements("keystore", harness.Elements("type", "PEM", "file", store))) +
			harness.Svc("files", "directory", "http", "/files/", overTLS("/files/"), harness.Props("directory", "file://"+root)+options) +
			harness.Svc("app", "http.proxy", "http", "/app/", overTLS("/app/")+harness.Elements("connect", backend+"/"), options)
	}
	m.Install(now)
	r.Run(0, config(harness.Options("kz:compression", "on")))
	var all []*download
	for _, version := range []uint16{0, tls.VersionTLS13} {
		for _, path := range []string{"/files/file.txt", "/app/file", "/app/chunked"} {
			d := s.begin(t, version, "GET "+path+" HTTP/1.1\r\nAccept-Encoding: gzip", s.content)
			body, err := gzip.NewReader(d.response.Body)
			if err != nil {
				t.Fatalf("%q: %v", d.name, err)
			}
			d.response.Body, all = body, append(all, d)
		}
	}
	r.WriteConfig(m, config(""))
	m.Upgrade(now, old)
	for _, d := range all {
		d.read(t, readPerStep)
	}

	m.Upgrade(old, now)
	for _, d := range all {
		d.read(t, len(d.rest))
		d.wantEnd(t)
	}
}
