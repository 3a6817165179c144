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
	kaazingNamespace = `xmlns="http://xmlns.kaazing.org/2016/06/gateway"`

	asKaazingFile = `index 404 "", pinned "max-age=60", .env 404, range 206, encoding "gzip", redirect 302, backend sees [false   ]`
	asKzfastFile  = `index 200 "no-cache", pinned "max-age=60", .env 404, range 206, encoding "gzip", redirect 302, backend sees [true 127.0.0.1 127.0.0.1 /api]`
)

// A bareSite has files, a backend and a redirect, and sets no option.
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

func TestFileFlagAndVariableChooseTheKind(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for i, tt := range []struct{ attribute, variable, command, want string }{
		{"", "", "run --config site.xml", asKzfastFile},
		{kaazingNamespace, "", "run --config site.xml", asKaazingFile},
		{kaazingNamespace + ` kz:defaults="1.4"`, "", "-config site.xml", asKzfastFile},
		{kaazingNamespace, "1.5", "-config site.xml", asKzfastFile},
		{kaazingNamespace, "", "run --config site.xml --defaults 1.4", asKzfastFile},
		{"", "1.5", "-config site.xml -defaults 1.3", asKaazingFile},
		{`kz:defaults="1.3"`, "1.5", "run --config site.xml --defaults 1.5", asKaazingFile},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			s := newBareSite(t, "KZFAST_DEFAULTS="+tt.variable)
			s.configure(tt.attribute)
			s.start("", strings.Fields(tt.command)...)
			s.mustBehave(tt.want)
		})
	}
}

func TestReloadChangesTheKind(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	s.configure(kaazingNamespace)
	s.start("", "-config", "site.xml")
	s.mustBehave(asKaazingFile)
	s.configure("")
	s.expect(0, "", "reload")
	s.mustBehave(asKzfastFile)
	s.configure(kaazingNamespace)
	s.expect(0, "", "reload")
	s.mustBehave(asKaazingFile)
}

func TestCheckLogAndConfigNameTheKind(t *testing.T) {
	t.Parallel()
	const kaazing = "KAAZING file, so ten options keep that gateway's defaults (docs/reference/kaazing.md#two-kinds-of-file)"
	for attribute, want := range map[string]string{
		"": "kzfast file", `kz:defaults="1.3"`: kaazing, kaazingNamespace: kaazing, kaazingNamespace + ` kz:defaults="1.5"`: "kzfast file",
	} {
		s := newBareSite(t)
		s.configure(attribute)
		s.expect(0, "site.xml is a "+want+"\n", "check", "site.xml")
		if _, log := s.start("", "-config", "site.xml"); !strings.Contains(log, want) {
			t.Errorf("with %q, the log lacks %q:\n%s", attribute, want, log)
		}
		s.expect(0, "site.xml is a "+want+"\n", "config")
		name, _, _ := strings.Cut(want, ",")
		s.expect(0, `"kind": "`+name+`"`, "config", "-o", "json")
	}
}

// As a KAAZING file, the generated text would pass forged headers on.
func TestFlagsAlwaysDescribeAKzfastFile(t *testing.T) {
	t.Parallel()
	const note = "ignoring defaults 1.3"
	s := newBareSite(t, "KZFAST_DEFAULTS=1.3")
	if _, log := s.start("", "run", "--front", s.front, "--behind", s.backend); !strings.Contains(log, note) {
		t.Errorf("the log lacks %q:\n%s", note, log)
	}
	for _, command := range []string{"members", "reload"} {
		s.expect(0, "", command)
		if _, got := fetch(t, http.DefaultTransport, s.front, "X-Real-IP", "203.0.113.9"); got != "[true 127.0.0.1 127.0.0.1 ]" {
			t.Errorf("after %s, the backend sees %s", command, got)
		}
	}
	s.expect(0, note, "new", "-", "--behind", "echo", "--defaults", "1.3")
	want := testkit.Must(s.command("new", "-", "--behind", s.backend).Output())
	for _, version := range []string{"1.3", "1.4", "1.5"} {
		if got := testkit.Must(s.command("new", "-", "--behind", s.backend, "--defaults", version).Output()); string(got) != string(want) {
			t.Errorf("--defaults %s: got\n%s\nwant\n%s", version, got, want)
		}
	}
}

func TestUnknownKindNamesTheKnownOnes(t *testing.T) {
	t.Parallel()
	const known = `"1.4.0" names no kind of file; remove it, or write 1.5`
	for _, command := range []string{"new -", "run --behind echo", "check x.xml", "-config x.xml"} {
		newShell(t).expect(exitUsage, "--defaults: "+known, strings.Fields(command+" --defaults 1.4.0")...)
	}
	newShell(t, "KZFAST_DEFAULTS=1.4.0").expect(exitUsage, "KZFAST_DEFAULTS: "+known, "run", "--behind", "echo")
}
