package directory

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A pathList is a [SecretList] of fixed paths that counts its scans.
type pathList struct {
	paths  []string
	scans  atomic.Int32
	onScan func()
}

func (l *pathList) Candidates() []string {
	if l.scans.Add(1); l.onScan != nil {
		l.onScan()
	}
	return l.paths
}

func (*pathList) IsSecret(string) (bool, error) { return true, nil }

func (l *pathList) AnyBelow(dir string) bool {
	return slices.ContainsFunc(l.paths, func(path string) bool { return strings.HasPrefix(path, dir+"/") })
}

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// getEveryWay requests path often enough to take the ways through the goroutine, the page cache and the memory. It returns
// the last status, and all the bodies.
func getEveryWay(t *testing.T, h *Handler, path string) (status int, bodies string) {
	t.Helper()
	for range 4 {
		v := newVisit(t, http.MethodGet, path, map[string]string{"Accept-Encoding": "gzip"})
		v.goes(h)
		status, bodies = v.status, bodies+v.body.String()
	}
	return status, bodies
}

func wantStatus(t *testing.T, h *Handler, want int, paths ...string) {
	t.Helper()
	for _, path := range paths {
		if status, bodies := getEveryWay(t, h, path); status != want || strings.Contains(bodies, "SECRET") {
			t.Errorf("%s: got %d %q, want %d without the secret", path, status, bodies, want)
		}
	}
}

// age waits until the files that exist count as older than the next scan.
func age() { time.Sleep(2 * clockTick) }

func TestSecretIsRefusedUnderEveryName(t *testing.T) {
	t.Parallel()
	for _, follows := range []bool{false, true} {
		dir := tree(t, map[string]string{"key.pem": "SECRET", "key.pem.gz": "SECRET", "app.js": "app", "docs/a": "", "errors/a": ""})
		in := func(name string) string { return filepath.Join(dir, name) }
		key := in("key.pem")
		succeed(t, os.Symlink("key.pem", in("soft")), os.Symlink(key, in("absolute")), os.Link(key, in("hard")),
			os.Link(key, in("app.js.gz")), os.Link(key, in("docs/index.html")), os.Link(key, in("errors/404.html")))
		o := Options{
			Dir: dir, FollowLinks: follows, Welcome: "index.html", ErrorPages: in("errors"), Precompressed: true,
			Secrets: NewSecrets(&pathList{paths: []string{key}}, nil),
		}
		h := newHandler(t, o)
		wantStatus(t, h, 200, "/app.js")
		wantStatus(t, h, 404, "/key.pem", "/key.pem.gz", "/soft", "/absolute", "/hard", "/app.js.gz", "/docs/", "/missing")

		o.Fallback = "hard"
		wantStatus(t, newHandler(t, o), 404, "/route")

		o.Fallback, o.Indexes = "", true
		_, listing := getEveryWay(t, newHandler(t, o), "/")
		for name, want := range map[string]bool{"app.js<": true, "docs/": true, "key.pem": false, "soft": false, "hard": false} {
			if strings.Contains(listing, name) != want {
				t.Errorf("%s is listed: %t, want %t", name, !want, want)
			}
		}
	}
}

func TestRenewedSecretIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	t.Run("rename, outside of the directory", func(t *testing.T) {
		dir := tree(t, map[string]string{"key": "SECRET 1", "next": "SECRET 2", "web/a": "a"})
		in := func(name string) string { return filepath.Join(dir, name) }
		list := &pathList{paths: []string{in("key")}}
		secrets := NewSecrets(list, nil)
		h := newHandler(t, Options{Dir: in("web"), Secrets: secrets})
		age()
		wantStatus(t, h, 200, "/a")
		succeed(t, os.Rename(in("key"), in("web/old")), os.Rename(in("next"), in("key")), os.Link(in("key"), in("web/new")))
		wantStatus(t, h, 404, "/new", "/old")
		wantStatus(t, newHandler(t, Options{Dir: in("web"), Secrets: NewSecrets(list, secrets)}), 404, "/old", "/new")
	})
	for name, web := range map[string]string{"in the directory": ".", "behind a followed link": "web"} {
		t.Run("Kubernetes volume "+name, func(t *testing.T) {
			dir := tree(t, map[string]string{"..1/key": "SECRET 1", "..2/key": "SECRET 2", "a": "a", "web/a": "a"})
			in := func(name string) string { return filepath.Join(dir, name) }
			succeed(t, os.Symlink("..1", in("..data")), os.Symlink("..data/key", in("key")), os.Symlink("../key", in("web/key")))
			h := newHandler(t, Options{Dir: in(web), FollowLinks: web != ".", Secrets: NewSecrets(&pathList{paths: []string{in("key")}}, nil)})
			age()
			wantStatus(t, h, 200, "/a")
			wantStatus(t, h, 404, "/key")
			succeed(t, os.Symlink("..2", in("..next")), os.Rename(in("..next"), in("..data")))
			wantStatus(t, h, 404, "/key")
		})
	}
	t.Run("between the open and the scan", func(t *testing.T) {
		dir := tree(t, map[string]string{"key": "SECRET 1", "next": "SECRET 2"})
		key := filepath.Join(dir, "key")
		list := &pathList{paths: []string{key}, onScan: func() { _ = os.Rename(filepath.Join(dir, "next"), key) }}
		wantStatus(t, newHandler(t, Options{Dir: dir, Secrets: NewSecrets(list, nil)}), 404, "/key")
	})
}

// Rewriting the replaced key stands for the reuse of its inode, which no file system promises.
func TestFileWithTheInodeOfAFormerSecretIsServed(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"key": "SECRET 1", "next": "SECRET 2", "web/a": "a"})
	in := func(name string) string { return filepath.Join(dir, name) }
	h := newHandler(t, Options{Dir: in("web"), Secrets: NewSecrets(&pathList{paths: []string{in("key")}}, nil)})
	wantStatus(t, h, 200, "/a")
	succeed(t, os.Rename(in("key"), in("web/page")), os.Rename(in("next"), in("key")), os.WriteFile(in("web/page"), []byte("a public page"), 0o600))
	wantStatus(t, h, 200, "/page")
}

func TestPublicFilesCostNoScans(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"key": "SECRET", "web/a": "a", "web/b": "b"})
	list := &pathList{paths: []string{filepath.Join(dir, "key")}}
	secrets := NewSecrets(list, nil)
	clean, exposed := newHandler(t, Options{Dir: filepath.Join(dir, "web"), Secrets: secrets}), newHandler(t, Options{Dir: dir, Secrets: secrets})
	age()
	wantStatus(t, clean, 200, "/a")
	wantStatus(t, exposed, 200, "/web/a")
	before := list.scans.Load()
	wantStatus(t, clean, 200, "/a", "/b")
	wantStatus(t, exposed, 200, "/web/a") // from the memory
	if got := list.scans.Load() - before; got != 0 {
		t.Errorf("got %d scans, want none", got)
	}
}
