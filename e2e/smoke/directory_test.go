//go:build linux

package smoke

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestDirectory serves files: whole, in part, when changed, and none from
// outside.
func TestDirectory(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	root := filepath.Join(r.Dir, "root")
	for name, text := range map[string]string{"index.html": "<p>welcome", "js/app.js": "0123456789", "data.bin": "x", "../secret": "s", "hidden/.env": "e"} {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../secret", filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	r.Run(0, harness.Svc("files", "directory", "http", "/", "", "<properties><directory>file://"+root+"</directory><welcome-file>index.html</welcome-file>"+
		"<location><patterns>**/*.js</patterns><cache-control>max-age=60</cache-control></location><kz:range>on</kz:range></properties>")+harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	ask := func(method, target string, lines ...string) (*http.Response, string) {
		t.Helper()
		c, err := harness.Plain(m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(harness.Deadline())
		fmt.Fprintf(c, "%s %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n%s\r\n", method, target, m.Addr(), strings.Join(append(lines, ""), "\r\n"))
		resp, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: method})
		if err != nil {
			t.Fatalf("%s %s: %v", method, target, err)
		}
		b, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatalf("%s %s: %v", method, target, err)
		}
		return resp, string(b)
	}
	whole, _ := ask("GET", "/js/app.js")
	etag, changed := whole.Header.Get("ETag"), whole.Header.Get("Last-Modified")
	for _, c := range []struct {
		name, method, target string
		lines                []string
		status               int
		body, header, value  string
	}{
		{"welcome", "GET", "/", nil, 200, "<p>welcome", "Content-Type", "text/html"},
		{"file", "GET", "/js/app.js", nil, 200, "0123456789", "Content-Type", "text/javascript"},
		{"pattern", "GET", "/js/app.js", nil, 200, "0123456789", "Cache-Control", "max-age=60"},
		{"decoded", "GET", "/js/%61pp.js", nil, 200, "0123456789", "", ""},
		{"unmapped type", "GET", "/data.bin", nil, 200, "x", "Content-Type", "application/octet-stream"},
		{"head", "HEAD", "/js/app.js", nil, 200, "", "Content-Length", "10"},
		{"post", "POST", "/js/app.js", []string{"Content-Length: 0"}, 405, "*", "", ""},
		{"none match", "GET", "/js/app.js", []string{"If-None-Match: \"x\", " + etag}, 304, "", "ETag", etag},
		{"none match, star", "GET", "/js/app.js", []string{"If-None-Match: *"}, 304, "", "", ""},
		{"not modified", "GET", "/js/app.js", []string{"If-Modified-Since: " + changed}, 304, "", "Last-Modified", changed},
		{"modified", "GET", "/js/app.js", []string{"If-Modified-Since: Mon, 01 Jan 2001 00:00:00 GMT"}, 200, "0123456789", "", ""},
		{"no match", "GET", "/js/app.js", []string{"If-Match: \"other\""}, 412, "*", "", ""},
		{"range", "GET", "/js/app.js", []string{"Range: bytes=2-4"}, 206, "234", "Content-Range", "bytes 2-4/10"},
		{"range, last", "GET", "/js/app.js", []string{"Range: bytes=-3"}, 206, "789", "Content-Range", "bytes 7-9/10"},
		{"range, beyond", "GET", "/js/app.js", []string{"Range: bytes=20-"}, 416, "*", "Content-Range", "bytes */10"},
		{"missing", "GET", "/none", nil, 404, "*", "", ""},
		{"directory", "GET", "/js", nil, 302, "", "Location", "/js/"},
		{"no welcome file", "GET", "/js/", nil, 404, "*", "", ""},
		{"traversal", "GET", "/../secret", nil, 400, "*", "", ""},
		{"encoded traversal", "GET", "/%2e%2e/secret", nil, 400, "*", "", ""},
		{"encoded slash", "GET", "/js/..%2f..%2fsecret", nil, 400, "*", "", ""},
		{"NUL", "GET", "/js/app.js%00", nil, 400, "*", "", ""},
		{"link outside", "GET", "/link", nil, 404, "*", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			resp, body := ask(c.method, c.target, c.lines...)
			if resp.StatusCode != c.status || c.body != "*" && body != c.body {
				t.Errorf("got %s %q, want %d %q", resp.Status, body, c.status, c.body)
			}
			if c.header != "" && resp.Header.Get(c.header) != c.value {
				t.Errorf("%s: %q, want %q", c.header, resp.Header.Get(c.header), c.value)
			}
			if strings.Contains(body, "secret") {
				t.Errorf("body %q", body)
			}
		})
	}
}
