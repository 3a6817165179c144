package directory

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// An app is a single-page application with compression, behind a real loop.
type app struct {
	*Handler
	server *handlertest.Server
}

func newApp(t *testing.T, dir string, memory int64) *app {
	t.Helper()
	m := NewMemory(memory)
	m.quiet = 20 * time.Millisecond // above a step of the clock for changes
	a := &app{Handler: newHandler(t, Options{Dir: dir, Memory: m, Precompressed: true, Ranges: true, Welcome: "index.html", Fallback: "index.html"})}
	a.server = handlertest.Serve(t, &front.Route{Handler: a.Handler, Compresses: true})
	return a
}

// all yields what is in memory.
func (a *app) all(yield func(*cacheEntry) bool) {
	for i := range places {
		if k := a.memory.sets[i/ways][i%ways].Load(); k != nil && !yield(k) {
			return
		}
	}
}

// get returns the decoded body, and whether it came as a compressed copy.
func (a *app) get(t *testing.T, path, coding string, lines ...string) (res *http.Response, body string, isCopy bool) {
	t.Helper()
	res, body = fetch(t, a.server, "GET", path, append(lines, "Accept-Encoding: "+coding)...)
	for k := range a.all {
		isCopy = isCopy || k.isCopy() && string(k.content) == body
	}
	var r io.Reader = strings.NewReader(body)
	switch res.Header.Get("Content-Encoding") {
	case "gzip":
		r = testkit.Must(gzip.NewReader(r))
	case "zstd":
		decoder := testkit.Must(zstd.NewReader(r, zstd.WithDecoderConcurrency(1)))
		defer decoder.Close()
		r = decoder
	}
	return res, string(testkit.Must(io.ReadAll(r))), isCopy
}

// awaitCopy repeats a request until it gets a compressed copy. Every response has to be want.
func (a *app) awaitCopy(t *testing.T, path, coding, want string, lines ...string) (res *http.Response) {
	t.Helper()
	testkit.Eventually(t, "a compressed copy for "+path, func() (isCopy bool) {
		var got string
		if res, got, isCopy = a.get(t, path, coding, lines...); got != want {
			t.Fatalf("%s: %s with %d bytes that are not the current %d", path, res.Status, len(got), len(want))
		}
		return isCopy
	})
	return res
}

// build returns a version of a file. Versions differ only in the middle.
func build(version, size int) string {
	half := strings.Repeat("f(x);", size/10)
	return fmt.Sprint(half, version, half)
}

func writeAt(t *testing.T, name, content string, mtime time.Time) {
	t.Helper()
	check(t, os.WriteFile(name, []byte(content), 0o600))
	check(t, os.Chtimes(name, mtime, mtime))
}

// All versions have equal sizes and times.
func TestCachedVariantIsNeverStale(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	sizes := map[string]int{"index.html": 2000, "app.js": 2 * maxWhole, "vendor.js": maxCachedSize + 100}
	for _, how := range []string{"overwrite", "rename files", "rename directories", "swap a link"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			top := tree(t, map[string]string{"1/": "", "2/": ""})
			in := func(names ...any) string { return filepath.Join(top, fmt.Sprint(names...)) }
			for name, size := range sizes {
				writeAt(t, in("1/", name), build(1, size), testMtime)
				writeAt(t, in("2/", name), build(2, size), testMtime)
			}
			check(t, os.Symlink("1", in("current")))
			deploy := func(version int) {
				switch how {
				case "swap a link":
					check(t, os.Symlink(fmt.Sprint(version), in("next")))
					check(t, os.Rename(in("next"), in("current")))
				case "rename directories":
					check(t, os.Rename(in(1), in("old")))
					check(t, os.Rename(in(2), in(1)))
					check(t, os.Rename(in("old"), in(2)))
				case "rename files":
					for name, size := range sizes {
						writeAt(t, in("next"), build(version, size), testMtime)
						check(t, os.Rename(in("next"), in("1/", name)))
					}
				default:
					for name, size := range sizes {
						writeAt(t, in("1/", name), build(version, size), testMtime)
					}
				}
			}
			a, tags := newApp(t, in("current"), 16<<20), make(map[string]string)
			for i, version := range []int{1, 2, 1} {
				if i > 0 {
					deploy(version)
				}
				for _, r := range []struct{ path, name, coding string }{
					{"/users/42", "index.html", "gzip"}, {"/", "index.html", "zstd"}, {"/app.js", "app.js", "zstd"}, {"/vendor.js", "vendor.js", "gzip"},
				} {
					res := a.awaitCopy(t, r.path, r.coding, build(version, sizes[r.name]), `If-None-Match: "x", `+tags[r.path])
					tags[r.path] = res.Header.Get("ETag")
				}
			}
		})
	}
}

func TestFixedFileTimesHideNoChange(t *testing.T) {
	t.Parallel()
	for tool, mtime := range map[string]time.Time{"Nix": time.Unix(1, 0), "buildpacks": time.Unix(315532801, 0), "SOURCE_DATE_EPOCH": time.Unix(1.7e9, 0)} {
		for name, size := range map[string]int{"index.html": 100, "model.bin": maxCachedSize + 100} {
			one, two := t.TempDir(), t.TempDir()
			writeAt(t, filepath.Join(one, name), build(1, size), mtime)
			writeAt(t, filepath.Join(two, name), build(2, size), mtime)
			a := newApp(t, one, 1<<20)
			old, _, _ := a.get(t, "/"+name, "")
			writeAt(t, filepath.Join(one, name), build(2, size), mtime)
			res, got, _ := a.get(t, "/"+name, "", "If-None-Match: "+old.Header.Get("ETag"))
			if got != build(2, size) {
				t.Errorf("%s, %s: %s after a deploy", tool, name, res.Status)
			}
			if other, _, _ := newApp(t, two, 1<<20).get(t, "/"+name, "", "If-None-Match: "+res.Header.Get("ETag")); other.StatusCode != 304 {
				t.Errorf("%s, %s: %s from a member with an equal file", tool, name, other.Status)
			}
			if tool == "SOURCE_DATE_EPOCH" { // which looks like any time
				continue
			}
			date := mtime.UTC().Format(http.TimeFormat)
			res, _, _ = a.get(t, "/"+name, "", "If-Modified-Since: "+date, "If-Range: "+date, "Range: bytes=1-")
			if res.StatusCode != 200 || res.Header["Last-Modified"] != nil {
				t.Errorf("%s, %s, by date: %s, %v", tool, name, res.Status, res.Header)
			}
		}
	}
}
