package directory

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// onLoop returns the body for path, and whether it took no goroutine.
func onLoop(t *testing.T, h *Handler, path string) (string, bool) {
	t.Helper()
	v := newVisit(t, "GET", path, nil)
	if h.Serve(v) == nil {
		return string(v.reply.Body), true
	}
	for v.over == "" {
		(<-v.loop.Posted)()
	}
	return v.body.String(), false
}

func TestDeepLinksGetTheApp(t *testing.T) {
	t.Parallel()
	page := build(1, 1000)
	a := newApp(t, tree(t, map[string]string{
		"index.html": page, "assets/app.js": "script", "assets/.key": secret, "docs/index.html": "docs", ".git/config": secret, ".well-known/a/": "",
	}), 1<<20)
	for range 2 { // the second time with the fallback in memory
		for path, want := range map[string]int{
			"/branch/feature%2Flogin": 200, "/users/DOMAIN%5Cjane": 200, "/assets%2F.key": 200, "/tree/.github/x": 200,
			"/assets": 200, "/assets/": 200, "/assets/42": 200, "/caf%C3%A9": 200, "/docs": 302, "/.well-known/a": 302,
			"/.git/config": 404, "/.env": 404, "/assets/.key": 404, "/assets/.none": 404, "/tree/.github/x.js": 404, "/none.js": 404,
			"/assets%2Fapp.js": 400, "/.git%2Fconfig": 400, "/a%2F..%2F.git": 400, "/a%00": 400,
		} {
			if res, got, _ := a.get(t, path, "gzip"); res.StatusCode != want || (got == page) != (want == 200) {
				t.Errorf("%s: %s, %.30q, want %d", path, res.Status, got, want)
			}
		}
		a.awaitCopy(t, "/users/42", "gzip", page)
	}
}

func TestCachedFallbackGivesWayToNewFiles(t *testing.T) {
	t.Parallel()
	base := tree(t, map[string]string{"index.html": "app", "docs/": ""})
	h, route := newApp(t, base, 1<<20).Handler, 0
	for _, name := range []string{"About", "docs/intro", "users/42"} {
		testkit.Eventually(t, "a new route that takes no goroutine", func() bool {
			route++
			got, ok := onLoop(t, h, fmt.Sprint("/route", route))
			return ok && got == "app"
		})
		for range 3 {
			if got, _ := onLoop(t, h, "/"+name); got != "app" {
				t.Fatalf("%s, before it exists: %q", name, got)
			}
		}
		check(t, os.MkdirAll(filepath.Dir(filepath.Join(base, name)), 0o700))
		writeAt(t, filepath.Join(base, name), name, testMtime)
		if got, _ := onLoop(t, h, "/"+name); got != name {
			t.Errorf("%s, once it exists: %q", name, got)
		}
	}
}

func TestLoopReadsFilesThatTheMemoryLacks(t *testing.T) {
	t.Parallel()
	base := attackTree(t)
	h := newHandler(t, Options{Dir: base, Memory: NewMemory(0)})
	read := 0
	for i := range 20 {
		name := fmt.Sprint("/in/", i)
		writeAt(t, base+name, name, testMtime)
		got, ok := onLoop(t, h, name)
		if got != name {
			t.Fatalf("%s: got %q", name, got)
		}
		if ok {
			read++
		}
	}
	if h.device.refused.Load() || h.device.number.Load() == 0 {
		t.Skip("this kernel or file system has no reads that fail rather than wait")
	}
	if read == 0 {
		t.Error("every file took a goroutine")
	}
	for _, path := range []string{"/out.txt", "/outabs/secret.txt", "/in/up", "/in/.hidden", "/fifo", "/in", "/plain.txt/"} {
		_, _ = os.Stat(base + path) // so that the kernel knows the name
		if got, ok := onLoop(t, h, path); ok {
			t.Errorf("%s: got %q", path, got)
		}
	}
}

func TestBothLookupsOfAStepAgree(t *testing.T) {
	t.Parallel()
	base := attackTree(t)
	for _, name := range []string{"plain.txt", "in", "rel.txt", "dangling", "loop", "none", "plain.txt/x", strings.Repeat("in/../", 60) + "plain.txt"} {
		for _, follows := range []bool{false, true} {
			if s, _ := newStep(base+"/"+name, follows); s.again() != s.state {
				t.Errorf("%s, following %v: %v, and then %v", name, follows, s.state, s.again())
			}
		}
	}
}
