package directory

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A pathList is a [SecretList] of fixed paths, and of the files in the subfolders of folders. It counts its scans.
type pathList struct {
	paths   []string
	folders []string
	scans   atomic.Int32
	onScan  func()
}

func (l *pathList) Candidates() []string {
	if l.scans.Add(1); l.onScan != nil {
		l.onScan()
	}
	paths := slices.Clone(l.paths)
	for _, folder := range l.folders {
		stored, _ := filepath.Glob(filepath.Join(folder, "*", "*"))
		paths = append(paths, stored...)
	}
	return paths
}

func (*pathList) IsSecret(string) (bool, error) { return true, nil }

func (l *pathList) Folders() []string { return l.folders }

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

func TestKeyThatAReloadHasReplacedIsStillRefused(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"first": "SECRET 1", "second": "SECRET 2", "third": "SECRET 3", "a": "a"})
	var secrets *Secrets
	var used []string
	for _, key := range []string{"first", "second", "third"} {
		secrets, used = NewSecrets(&pathList{paths: []string{filepath.Join(dir, key)}}, secrets), append(used, "/"+key)
		secrets.Scan()
		h := newHandler(t, Options{Dir: dir, Secrets: secrets})
		wantStatus(t, h, 404, used...)
		wantStatus(t, h, 200, "/a")
	}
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

// A request that does not scan neither costs more with more secrets, nor waits for their file system.
func TestNoRequestScansSecretsOutsideOfTheDirectory(t *testing.T) {
	t.Parallel()
	for _, follows := range []bool{false, true} {
		dir := tree(t, map[string]string{
			"gateway.xml": "SECRET", "store/host/key": "SECRET", "shared/old": "", "web/old": "", "web/old.gz": "", "errors/404.html": "",
		})
		in := func(name string) string { return filepath.Join(dir, name) }
		succeed(t, os.Symlink("../shared", in("web/shared")), os.Symlink("old", in("web/soft")), os.Link(in("web/old"), in("web/hard")))
		list := &pathList{paths: []string{in("gateway.xml")}, folders: []string{in("store"), in("missing")}}
		secrets := NewSecrets(list, nil)
		age()
		secrets.Scan()
		h := newHandler(t, Options{Dir: in("web"), FollowLinks: follows, Indexes: true, ErrorPages: in("errors"), Secrets: secrets})
		for _, name := range []string{"web/new", "web/new.gz", "shared/new", "errors/404.html"} {
			succeed(t, os.WriteFile(in(name), []byte("new"), 0o600))
		}
		wantStatus(t, h, 200, "/old", "/old.gz", "/soft", "/hard", "/new", "/new.gz", "/")
		wantStatus(t, h, 404, "/missing")
		if follows {
			wantStatus(t, h, 200, "/shared/old", "/shared/new", "/shared/")
		}
		if got := list.scans.Load() - 1; got != 0 {
			t.Errorf("follows %t: got %d scans, want none", follows, got)
		}

		// A new hard link may be one to a new key, but one scan settles that for a whole deploy.
		succeed(t, os.Link(in("web/new"), in("web/a")), os.Link(in("web/old"), in("web/b")))
		age()
		wantStatus(t, h, 200, "/", "/a", "/b")
		if got := list.scans.Load() - 1; got != 1 {
			t.Errorf("follows %t: got %d scans after a deploy of hard links, want 1", follows, got)
		}
	}
}

// Each secret appears after the last scan, with a single hard link.
func TestNewSecretIsRefusedAndNotListed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		link    string // the target of the secret tls/key before the scan
		written string
		relink  string // its target afterwards
		request string
	}{
		"dangling link":            {link: "../web/k", written: "web/k", request: "/k"},
		"new name in its folder":   {link: "../web/archive/1", written: "web/archive/2", relink: "../web/archive/2", request: "/archive/2"},
		"its name in a new folder": {link: "1/key", written: "web/2/key", relink: "../web/2/key", request: "/2/key"},
		"new folder of a store":    {link: "1/key", written: "web/store/host/k", request: "/store/host/k"},
		"new store":                {link: "1/key", written: "web/later/host/k", request: "/later/host/k"},
		"store with another path":  {link: "1/key", written: "web/mounted/host/k", request: "/mounted/host/k"},
		"compressed":               {link: "../web/k", written: "web/k", request: "/k.gz"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, err := filepath.EvalSymlinks(tree(t, map[string]string{
				"tls/1/key": "SECRET", "web/archive/1": "", "web/store/a": "", "web/mounted/a": "", "web/k.gz": "SECRET",
			}))
			in := func(name string) string { return filepath.Join(dir, name) }
			succeed(t, err, os.Symlink(c.link, in("tls/key")), os.Symlink("web/mounted", in("mount")))
			list := &pathList{paths: []string{in("tls/key")}, folders: []string{in("web/store"), in("web/later"), in("mount")}}
			age()
			scanned := func() *Handler {
				secrets := NewSecrets(list, nil)
				secrets.Scan()
				h := newHandler(t, Options{Dir: in("web"), Indexes: true, Secrets: secrets})
				wantStatus(t, h, 200, "/store/a") // From now on, the event loop opens files too.
				return h
			}
			files, listings := scanned(), scanned()
			succeed(t, os.MkdirAll(filepath.Dir(in(c.written)), 0o700), os.WriteFile(in(c.written), []byte("SECRET"), 0o600))
			if c.relink != "" {
				succeed(t, os.Remove(in("tls/key")), os.Symlink(c.relink, in("tls/key")))
			}
			wantStatus(t, files, 404, c.request)
			folder, file := filepath.Split(c.request)
			if status, listing := getEveryWay(t, listings, folder); status != 200 || strings.Contains(listing, ">"+file+"<") {
				t.Errorf("got %d %q, want a listing without %s", status, listing, file)
			}
		})
	}
}

func TestWatchFindsAFileThatBecomesASecret(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"key": "SECRET", "web/a": "a"})
	in := func(name string) string { return filepath.Join(dir, name) }
	secrets := NewSecrets(&pathList{paths: []string{in("key")}}, nil)
	secrets.Scan()
	succeed(t, os.Remove(in("key")), os.Symlink("web/a", in("key")))
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), maxAge*3/2)
		defer cancel()
		secrets.Watch(ctx)
	})
	wantStatus(t, newHandler(t, Options{Dir: in("web"), Secrets: secrets}), 404, "/a")
}
