package directory

import (
	"bufio"
	"compress/gzip"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
)

var scripts = map[string]string{"js": "text/javascript"}

// fetch returns a response of s, whose body has been read.
func fetch(t *testing.T, s *handlertest.Server, method, path string, lines ...string) (*http.Response, string) {
	t.Helper()
	conn := s.Dial(t, method+" "+path+" HTTP/1.1\r\nHost: a\r\n"+strings.Join(append(lines, "\r\n"), "\r\n"))
	defer conn.Close()
	res, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	check(t, err)
	body, err := io.ReadAll(res.Body)
	check(t, err)
	return res, string(body)
}

func serveCompressing(t *testing.T, base string) (*Handler, *handlertest.Server) {
	t.Helper()
	h := newHandler(t, Options{Dir: base, Precompressed: true, Ranges: true, MIME: scripts, Welcome: "app.js"})
	return h, handlertest.Serve(t, &front.Route{Handler: h, Compresses: true})
}

// bodies has the text "plain" by its content coding.
var bodies = map[string]string{
	"plain": "plain", "gzip": precompress(compression.Gzip, "plain"), "zstd": precompress(compression.Zstd, "plain"), "br": precompress(compression.Brotli, "plain"),
}

func TestPrecompressedFilesAreNegotiated(t *testing.T) {
	h, s := serveCompressing(t, tree(t, map[string]string{
		"app.js": "plain", "app.js.gz": bodies["gzip"], "app.js.zst": bodies["zstd"], "app.js.br": bodies["br"], "lone.js.gz": bodies["gzip"],
	}))
	tags := make(map[string]string)
	for range 3 { // the last time from memory
		for accept, want := range map[string]string{
			"gzip, br, zstd": "br", "gzip, zstd": "zstd", "gzip, br;q=0.5": "gzip", "*": "gzip", "br;q=0": "plain", "": "plain",
		} {
			for _, path := range []string{"/app.js", "/"} {
				res, body := fetch(t, s, "GET", path, "Accept-Encoding: "+accept)
				got := res.Header
				if body != bodies[want] || got.Get("Content-Encoding") != strings.TrimPrefix(want, "plain") || got.Get("Content-Type") != "text/javascript" ||
					strings.Join(got["Vary"], "|") != "Accept-Encoding" || (got.Get("Accept-Ranges") != "") != (want == "plain") {
					t.Errorf("%q: got %q, %v", accept, body, got)
				}
				tags[got.Get("ETag")] = want
				res, _ = fetch(t, s, "GET", path, "Accept-Encoding: "+accept, "If-None-Match: "+got.Get("ETag"))
				if res.StatusCode != http.StatusNotModified || strings.Join(res.Header["Vary"], "|") != "Accept-Encoding" {
					t.Errorf("%q, revalidated: got %s, %v", accept, res.Status, res.Header)
				}
			}
		}
		if res, body := fetch(t, s, "GET", "/app.js", "Accept-Encoding: br", "Range: bytes=1-"); body != "lain" || res.Header.Get("Content-Encoding") != "" {
			t.Errorf("a range: got %q, %v", body, res.Header)
		}
		if res, _ := fetch(t, s, "GET", "/lone.js", "Accept-Encoding: gzip"); res.StatusCode != http.StatusNotFound {
			t.Errorf("without an original: got %s", res.Status)
		}
	}
	if len(tags) != 4 || h.memory.Used() == 0 {
		t.Errorf("entity tags %v, and %d bytes in memory", tags, h.memory.Used())
	}
}

func TestPrecompressedChangesShowAtOnce(t *testing.T) {
	base := tree(t, map[string]string{"app.js": "plain"})
	outside := filepath.Join(tree(t, map[string]string{"secret": "secret"}), "secret")
	_, s := serveCompressing(t, base)
	in := func(name string) string { return filepath.Join(base, name) }
	for _, step := range []struct {
		name, want string
		change     func() error
	}{
		{"a directory", "plain", func() error { return os.Mkdir(in("app.js.zst"), 0o700) }},
		{"added", "gzip", func() error { return os.WriteFile(in("app.js.gz"), []byte(bodies["gzip"]), 0o600) }},
		{"a better one", "br", func() error { return os.WriteFile(in("app.js.br"), []byte(bodies["br"]), 0o600) }},
		{"removed", "gzip", func() error { return os.Remove(in("app.js.br")) }},
		{"a link that leads out", "gzip", func() error { return os.Symlink(outside, in("app.js.br")) }},
		{"older than the original", "gzip", func() error { return os.Chtimes(in("app.js"), time.Time{}, time.Now().Add(time.Hour)) }},
		{"stale", "plain", func() error {
			return os.WriteFile(in("app.js.gz"), []byte(precompress(compression.Gzip, "stale")), 0o600)
		}},
	} {
		time.Sleep(10 * time.Millisecond) // a step of the clock for changes
		check(t, step.change())
		for range 3 {
			if _, got := fetch(t, s, "GET", "/app.js", "Accept-Encoding: gzip, zstd, br"); got != bodies[step.want] {
				t.Errorf("%s: got %q, want %q", step.name, got, step.want)
			}
		}
	}
}

func TestFilesOfEverySizeAreCompressed(t *testing.T) {
	files := make(map[string]string)
	for name, size := range map[string]int{"whole.js": 1000, "pieces.js": 3 * maxWhole, "download.js": 2 * maxCachedSize} {
		files[name] = strings.Repeat("f(x);\n", size/6)
	}
	_, s := serveCompressing(t, tree(t, files))
	for name, want := range files {
		for range 8 { // from the disk, from memory, and when sendfile would serve it
			res, body := fetch(t, s, "GET", "/"+name, "Accept-Encoding: gzip")
			r, err := gzip.NewReader(strings.NewReader(body))
			check(t, err)
			if got, err := io.ReadAll(r); err != nil || string(got) != want || len(body) > len(want)/4 || res.Header.Get("Accept-Ranges") != "" {
				t.Fatalf("%s: %d bytes for %d of %d, %v, %v", name, len(body), len(got), len(want), err, res.Header)
			}
			if head, _ := fetch(t, s, "HEAD", "/"+name, "Accept-Encoding: gzip"); head.Header.Get("Content-Encoding") != "gzip" || head.ContentLength >= 0 {
				t.Fatalf("HEAD %s: %v", name, head.Header)
			}
			if res, body := fetch(t, s, "GET", "/"+name); body != want || res.Header.Get("Vary") != "Accept-Encoding" {
				t.Fatalf("%s, not accepted: %d bytes, %v", name, len(body), res.Header)
			}
		}
	}
}
