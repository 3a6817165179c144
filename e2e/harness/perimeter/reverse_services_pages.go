//go:build linux

package perimeter

import (
	"crypto/rand"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Site makes a folder with a small and a large file, and answers the properties of its directory and the large one.
func (g *Gatehouse) Site() (properties string, large []byte) {
	g.T.Helper()
	if err := os.Mkdir(filepath.Join(g.Dir, "site"), 0o700); err != nil {
		g.T.Fatal(err)
	}
	large = make([]byte, 6<<20)
	_, _ = rand.Read(large)
	g.File("site/large.bin", string(large))
	return harness.Props("directory", "file://"+filepath.Dir(g.File("site/small.txt", "small")), "kz:range", "on"), large
}

// WebServer serves h behind the inner gateway.
func (g *Gatehouse) WebServer(h http.Handler) (uri string) {
	g.T.Helper()
	l, err := net.Listen("tcp4", g.Behind+":0")
	if err != nil {
		g.T.Fatal(err)
	}
	s := &http.Server{Handler: h, ReadHeaderTimeout: harness.Patience}
	go func() { _ = s.Serve(l) }()
	g.T.Cleanup(func() { s.Close() })
	return "http://" + l.Addr().String() + "/"
}
