//go:build linux

package compatibility

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A compressed resumable stream continues after a rollback and after an upgrade.
func TestReleasesContinueACompressedStream(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	parts := make(chan []byte, 1)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Encoding", "gzip")
		packer := gzip.NewWriter(w)
		for part := range parts {
			_, _ = packer.Write(part) // the client reports what is missing
			_, _ = packer.Flush(), http.NewResponseController(w).Flush()
		}
	}))
	t.Cleanup(backend.Close)
	defer close(parts)
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	m.Install(now)
	r.Run(0, sharedService(m.IP, "stream", "http.proxy", "http", backend.Listener.Addr().String(), withGrace))

	path := &lossyPath{to: m}
	via := &http.Client{Transport: &client.Transport{Base: &http.Transport{DialContext: path.dial}}, Timeout: 4 * harness.Patience}
	parts <- nil
	res, err := via.Post("http://"+m.Addr()+"/stream/", "text/plain", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	cutAndRead := func() {
		t.Helper()
		want, got := make([]byte, 100<<10), make([]byte, 100<<10)
		rand.Read(want)
		path.cut(m)
		parts <- want
		if _, err := io.ReadFull(res.Body, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%sthe stream does not continue with the backend's bytes: %v", integrity.MarkIf(err == nil), err)
		}
	}
	cutAndRead()
	m.Upgrade(now, old)
	cutAndRead()
	m.Upgrade(old, now)
	cutAndRead()
}
