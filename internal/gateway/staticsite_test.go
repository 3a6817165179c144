package gateway

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A staticSite is a single-page app behind a directory service.
type staticSite struct {
	t        *testing.T
	url, dir string
}

func startStaticSite(t *testing.T, properties string) staticSite {
	s := staticSite{t, "http://" + freeport.At(t, "127.0.0.1"), t.TempDir()}
	for _, name := range []string{"index.html", "assets/app.js", "data.unknown", ".env", ".well-known/security.txt", ".well-known/.secret", "assets/.well-known/x"} {
		s.write(name)
	}
	start(t, "<service><name>web</name><accept>"+s.url+"/</accept><type>directory</type><properties><directory>file:"+s.dir+"</directory>"+
		"<kz:dotfiles>hide</kz:dotfiles><kz:fallback>/index.html</kz:fallback>"+properties+"</properties></service>")
	return s
}

// write creates a file that contains its name.
func (s staticSite) write(name string) {
	file := filepath.Join(s.dir, name)
	if os.MkdirAll(filepath.Dir(file), 0o700) != nil || os.WriteFile(file, []byte(name), 0o600) != nil {
		s.t.Fatalf("cannot write %s", file)
	}
}

func (s staticSite) fetch(method, target, line string) (*http.Response, string) {
	req := testkit.Must(http.NewRequest(method, s.url+target, nil))
	if name, value, ok := strings.Cut(line, ": "); ok {
		req.Header.Set(name, value)
	}
	res := testkit.Must((&http.Transport{DisableKeepAlives: true}).RoundTrip(req))
	defer res.Body.Close()
	return res, string(testkit.Must(io.ReadAll(res.Body)))
}

func TestFallbackServesPagesButNotAssets(t *testing.T) {
	t.Parallel()
	s := startStaticSite(t, "")
	for _, tt := range []struct{ target, dest, want string }{
		{"/", "", "index.html"},
		{"/users/42?tab=a.js", "", "index.html"},
		{"/users/jane.doe", "empty", "index.html"},
		{"/old.html", "", "index.html"},
		{"/assets/", "", "index.html"},
		{"/repo/README.md", "document", "index.html"},
		{"/assets/app.js", "script", "assets/app.js"},
		{"/.well-known/security.txt", "", ".well-known/security.txt"},
		{"/assets/gone.js", "", ""},
		{"/gone.PNG", "empty", ""},
		{"/avatars/42", "image", ""},
		{"/.env", "document", ""},
		{"/.well-known/gone", "", ""},
		{"/.well-known/.secret", "", ""},
		{"/assets/.well-known/x", "", ""},
	} {
		res, body := s.fetch("GET", tt.target, "Sec-Fetch-Dest: "+tt.dest)
		if tt.want == "" && res.StatusCode != 404 || tt.want != "" && (res.StatusCode != 200 || body != tt.want) {
			t.Errorf("%v: %s, %.40q", tt, res.Status, body)
		}
	}
	// Without TLS, a browser sends no Sec-Fetch-Dest.
	if res, body := s.fetch("GET", "/packages/chart.js", "Accept: text/html,*/*;q=0.8"); body != "index.html" {
		t.Errorf("a route that ends like a script: %s, %.40q", res.Status, body)
	}
	if res, _ := s.fetch("POST", "/users/42", ""); res.StatusCode != 405 {
		t.Errorf("POST: %s", res.Status)
	}
}

func TestFallbackIsRevalidated(t *testing.T) {
	t.Parallel()
	s := startStaticSite(t, "")
	res, body := s.fetch("HEAD", "/about", "")
	h := res.Header
	if res.StatusCode != 200 || body != "" || res.ContentLength != int64(len("index.html")) ||
		h.Get("Content-Type") != "text/html" || h.Get("Cache-Control") != "no-cache" || h.Get("Vary") != "Sec-Fetch-Dest, Accept" {
		t.Errorf("HEAD: %s, %v", res.Status, h)
	}
	condition := "If-None-Match: " + h.Get("ETag")
	if res, _ = s.fetch("GET", "/about", condition); res.StatusCode != 304 {
		t.Errorf("with its ETag: %s", res.Status)
	}
	s.write("about")
	if res, body = s.fetch("GET", "/about", condition); body != "about" {
		t.Errorf("once the file exists: %s, %q", res.Status, body)
	}
}

func TestFallbackIsPrecompressed(t *testing.T) {
	t.Parallel()
	s := startStaticSite(t, "<kz:compression>on</kz:compression>")
	const compressed = "\x90\x00\x10index.html\x03" // one uncompressed block of Brotli, and the empty last one
	if err := os.WriteFile(filepath.Join(s.dir, "index.html.br"), []byte(compressed), 0o600); err != nil {
		t.Fatal(err)
	}
	res, body := s.fetch("GET", "/about", "Accept-Encoding: br")
	if vary := strings.Join(res.Header["Vary"], ","); body != compressed || !strings.Contains(vary, "Accept-Encoding") || !strings.Contains(vary, "Sec-Fetch-Dest") {
		t.Errorf("%q with %v", body, res.Header)
	}
}

func TestDirectorySetsAndRemovesResponseHeaders(t *testing.T) {
	t.Parallel()
	s := startStaticSite(t, "<kz:response.header.set>Cache-Control: private</kz:response.header.set><kz:response.header.remove>Server, ETag</kz:response.header.remove>")
	for _, target := range []string{"/index.html", "/about", "/gone.js", "/assets"} {
		res, _ := s.fetch("GET", target, "")
		if h := res.Header; strings.Join(h["Cache-Control"], ",") != "private" || h["Server"] != nil || h["Etag"] != nil {
			t.Errorf("%s: %s, %v", target, res.Status, h)
		}
	}
	if res, _ := s.fetch("GET", "/data.unknown", ""); res.Header.Get("Content-Type") != "application/octet-stream" {
		t.Errorf("an unknown extension: %v", res.Header)
	}
}
