//go:build linux

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	withDefaults13 = `index 404 "", pinned "max-age=60", .env 200, range 200, encoding "", redirect 300, backend sees [false   ]`
	withDefaults14 = `index 200 "no-cache", pinned "max-age=60", .env 404, range 206, encoding "gzip", redirect 302, backend sees [true 127.0.0.1 127.0.0.1 /api]`
)

// A bareSite has files, a backend and a redirect, and sets none of the options that a version chooses.
type bareSite struct {
	*shell
	front, backend string
}

func newBareSite(t *testing.T, env ...string) *bareSite {
	s := &bareSite{shell: newShell(t, env...), front: "http://" + freeport.At(t, "127.0.0.1")}
	b := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, []any{"http://"+r.Host == s.front, r.Header.Get("X-Forwarded-For"), r.Header.Get("X-Real-IP"), r.Header.Get("X-Forwarded-Prefix")})
	}))
	t.Cleanup(b.Close)
	s.backend = b.URL
	for _, name := range []string{"index.html", "pinned.html", ".env"} {
		s.write(name, strings.Repeat("text ", 500))
	}
	return s
}

func (s *bareSite) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *bareSite) configure(attribute string) {
	s.write("site.xml", fmt.Sprintf(`<gateway-config %s>
<service><name>files</name><accept>%s/</accept><type>directory</type><properties><directory>file://%s</directory>
  <location><patterns>p*</patterns><cache-control>max-age=60</cache-control></location></properties></service>
<service><name>api</name><accept>%[2]s/api/</accept><connect>%[4]s/</connect><type>http.proxy</type></service>
<service><name>old</name><accept>%[2]s/old</accept><type>http.redirect</type><properties><location>/</location></properties></service>
</gateway-config>`, attribute, s.front, s.dir, s.backend))
}

func (s *bareSite) mustBehave(want string) {
	s.t.Helper()
	get := func(path string, headers ...string) *http.Response {
		r, _ := fetch(s.t, http.DefaultTransport, s.front+path, headers...)
		return r
	}
	for range 2 { // from disk, and from the cache
		index := get("/")
		_, seen := fetch(s.t, http.DefaultTransport, s.front+"/api/x")
		got := fmt.Sprintf("index %d %q, pinned %q, .env %d, range %d, encoding %q, redirect %d, backend sees %s",
			index.StatusCode, index.Header.Get("Cache-Control"), get("/pinned.html").Header.Get("Cache-Control"), get("/.env").StatusCode,
			get("/index.html", "Range", "bytes=0-1").StatusCode, get("/index.html", "Accept-Encoding", "gzip").Header.Get("Content-Encoding"), get("/old").StatusCode, seen)
		if got != want {
			s.t.Fatalf("got  %s\nwant %s", got, want)
		}
	}
}

func TestFileFlagAndVariableSelectTheDefaults(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for i, tt := range []struct{ attribute, variable, command, want string }{
		{"", "", "run --config site.xml", withDefaults13},
		{`kz:defaults="1.4"`, "", "-config site.xml", withDefaults14},
		{"", "1.4", "-config site.xml", withDefaults14},
		{"", "1.5", "-config site.xml", withDefaults14},
		{"", "", "run --config site.xml --defaults 1.5", withDefaults14},
		{"", "", "run --config site.xml --defaults 1.4", withDefaults14},
		{"", "1.4", "-config site.xml -defaults 1.3", withDefaults13},
		{`kz:defaults="1.3"`, "1.4", "run --config site.xml --defaults 1.4", withDefaults13},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			s := newBareSite(t, "KZFAST_DEFAULTS="+tt.variable)
			s.configure(tt.attribute)
			s.start("", strings.Fields(tt.command)...)
			s.mustBehave(tt.want)
		})
	}
}

func TestReloadChangesTheDefaults(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	s.configure("")
	s.start("", "-config", "site.xml")
	s.mustBehave(withDefaults13)
	s.configure(`kz:defaults="1.4"`)
	s.expect(0, "", "reload")
	s.mustBehave(withDefaults14)
	s.configure("")
	s.expect(0, "", "reload")
	s.mustBehave(withDefaults13)
}

func TestCheckShowsWhatAVersionChanges(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	for _, attribute := range []string{"", `kz:defaults="1.3"`, `kz:defaults="1.4"`} {
		s.configure(attribute)
		file := filepath.Join(t.TempDir(), "site.xml") // in the served directory, it would get a warning
		if err := os.Rename(filepath.Join(s.dir, "site.xml"), file); err != nil {
			t.Fatal(err)
		}
		s.expect(0, `site.xml:2:1: service "files": <kz:dotfiles> is hide instead of serve`, "check", "--defaults", "1.4", file)
		if got, err := s.command("check", file).Output(); err != nil || string(got) != "1 file(s): 0 error(s), 0 warning(s)\n" {
			t.Errorf("without the flag: %s, %v", got, err)
		}
	}
}

func TestNewWritesDefaults15OnlyOnRequest(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.expect(0, `kz:defaults="1.4"`, "new", "-", "--behind", "echo")
	s.expect(0, `kz:defaults="1.5"`, "new", "-", "--behind", "echo", "--defaults", "1.5")
}

func TestUnknownVersionNamesTheKnownOnes(t *testing.T) {
	t.Parallel()
	const known = `"1.4.0" is not a version of the defaults that this release knows; use one of: 1.3, 1.4`
	for _, command := range []string{"new -", "run --behind echo", "check x.xml", "-config x.xml"} {
		newShell(t).expect(exitUsage, "--defaults: "+known, strings.Fields(command+" --defaults 1.4.0")...)
	}
	newShell(t, "KZFAST_DEFAULTS=1.4.0").expect(exitUsage, "KZFAST_DEFAULTS: "+known, "run", "--behind", "echo")
}
