package directory

import (
	"crypto/rand"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
)

func TestCompressedCopyChangesNoResponse(t *testing.T) {
	t.Parallel()
	script := build(1, 5000)
	a := newApp(t, tree(t, map[string]string{"app.js": script, "index.html": script}), 1<<20)
	for _, path := range []string{"/app.js", "/users/42"} {
		first, _, _ := a.get(t, path, "gzip")
		later := a.awaitCopy(t, path, "gzip", script)
		for _, name := range []string{"Date", "Content-Length"} {
			first.Header.Del(name)
			later.Header.Del(name)
		}
		if !reflect.DeepEqual(first.Header, later.Header) {
			t.Errorf("%s: first %v, then %v", path, first.Header, later.Header)
		}
		if res, _, _ := a.get(t, path, "gzip", "If-None-Match: "+later.Header.Get("ETag")); res.StatusCode != 304 {
			t.Errorf("%s, revalidated: %s", path, res.Status)
		}
		for _, rest := range []string{"1.0", "1.1\r\nCache-Control: no-transform", "1.1\r\nRange: bytes=0-"} {
			if got := a.server.Raw(t, "GET "+path+" HTTP/"+rest+"\r\nHost: a\r\nAccept-Encoding: gzip\r\nConnection: close\r\n\r\n"); !strings.HasSuffix(got, script) {
				t.Errorf("%s, %q: %.300q", path, rest, got)
			}
		}
	}
}

// noise returns text that compresses to about two thirds.
func noise(size int) string {
	var b strings.Builder
	for b.Len() < size {
		b.WriteString(rand.Text())
	}
	return b.String()
}

func TestCompressedCopiesStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	const budget = 100_000
	files := make(map[string]string)
	for i := range 12 {
		files[fmt.Sprint(i, ".js")] = noise(20_000)
	}
	a := newApp(t, tree(t, files), budget)
	for name, script := range files {
		a.awaitCopy(t, "/"+name, "gzip", script)
		held := 0
		a.memory.keeps.Lock()
		for k := range a.all {
			held += len(k.content)
		}
		a.memory.keeps.Unlock()
		if held > budget || a.memory.Used() > budget {
			t.Fatalf("%d bytes are held and %d counted, of %d", held, a.memory.Used(), budget)
		}
	}
}

func TestCompressedCopyOutlastsItsDescriptorAndTheAgeOfItsOriginal(t *testing.T) {
	t.Parallel()
	script := noise(3 * maxWhole)
	a := newApp(t, tree(t, map[string]string{"app.js": script}), 8<<20)
	a.awaitCopy(t, "/app.js", "zstd", script)
	a.memory.compressions.running.Lock() // no other copy can be made
	defer a.memory.compressions.running.Unlock()
	for k := range a.all {
		if k.read.Add(-int64(maxAge + time.Second)); k.isCopy() {
			a.memory.expire(k)
		}
	}
	for range 2 * memoryFileAfter {
		a.awaitCopy(t, "/app.js", "zstd", script)
	}
}

func TestIfRangeResumesFilesThatAreNeverCompressed(t *testing.T) {
	t.Parallel()
	content := build(1, 5000)
	_, s := serveCompressing(t, tree(t, map[string]string{"film.mp4": content, "app.js": content, "game.data": content, "game.data.br": "br"}))
	for _, tt := range []struct {
		path, accept string
		want         int
	}{{"/film.mp4", "gzip", 206}, {"/app.js", "identity", 206}, {"/app.js", "gzip", 200}, {"/game.data", "br", 200}} {
		for range 3 { // the last time from memory
			res, body := fetch(t, s, "GET", tt.path, "Accept-Encoding: "+tt.accept, "Range: bytes=100-", "If-Range: "+mtimeText)
			if res.StatusCode != tt.want || tt.want == 206 && body != content[100:] {
				t.Errorf("%v: %s with %d bytes", tt, res.Status, len(body))
			}
		}
	}
}

func TestFileCountsUntilTheLastLoopHasSentIt(t *testing.T) {
	t.Parallel()
	h := newHandler(t, Options{Dir: tree(t, map[string]string{"a.txt": build(1, 3*maxWhole)})})
	m, k := h.memory, keptFile(t, h, "/a.txt")
	for loop := range 100 {
		m.ref(k, loop)
	}
	m.drop(k)
	for loop := range 100 {
		if m.ref(k, loop) || m.Used() != k.bytes() {
			t.Fatalf("with %d users of a dropped file, %d bytes are counted, or another could join", 100-loop, m.Used())
		}
		m.unref(k, loop)
	}
	if m.ref(k, 0) || m.Used() != 0 {
		t.Errorf("without users, %d bytes are counted, or one could join", m.Used())
	}
}

func TestNoRequestWaitsForTheLockOfTheMemory(t *testing.T) {
	t.Parallel()
	script := noise(2 * maxWhole)
	a := newApp(t, tree(t, map[string]string{"app.js": script, "index.html": script}), 8<<20)
	a.awaitCopy(t, "/app.js", "gzip", script)
	a.memory.keeps.Lock()
	defer a.memory.keeps.Unlock()
	for range 2 * memoryFileAfter {
		for _, path := range []string{"/app.js", "/", "/users/42"} {
			if res, got, _ := a.get(t, path, "gzip"); got != script {
				t.Fatalf("%s: %s", path, res.Status)
			}
		}
	}
}

func TestCompressedCopyFollowsTheHeadersOfItsRoute(t *testing.T) {
	t.Parallel()
	script := build(1, 5000)
	set := func(name, value string) *headers.Edit {
		return &headers.Edit{Set: []http1.Field{{Name: []byte(name), Value: []byte(value)}}}
	}
	a := newApp(t, tree(t, map[string]string{"app.js": script}), 1<<20)
	a.server = handlertest.Serve(t, &front.Route{Handler: a.Handler, Compresses: true, HandlerResponse: set("Vary", "Origin")})
	if got := a.awaitCopy(t, "/app.js", "gzip", script).Header["Vary"]; strings.Join(got, ",") != "Origin,Accept-Encoding" {
		t.Errorf("Vary: %q", got)
	}
	a.server = handlertest.Serve(t, &front.Route{Handler: a.Handler, Compresses: true, HandlerResponse: set("Cache-Control", "no-transform")})
	if res, got := fetch(t, a.server, "GET", "/app.js", "Accept-Encoding: gzip"); got != script {
		t.Errorf("with no-transform: %v", res.Header)
	}
}
