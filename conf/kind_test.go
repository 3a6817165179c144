package conf

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func serviceOf(kind, accept, connect, more string) string {
	if connect != "" {
		connect = element("connect", connect)
	}
	return element("service", element("name", kind)+element("accept", accept)+connect+element("type", kind)+more)
}

func blockWith(tag string, options ...string) string { return element(tag, elements(options)) }

func parseWith(t *testing.T, k Kind, body string) *Config {
	t.Helper()
	c, ds := Parse("m.xml", []byte(document(body)), Options{Kind: k})
	if ds.Failed() {
		t.Fatalf("%s\nis refused as a %s:\n%s", body, k, ds)
	}
	return c
}

var positions = regexp.MustCompile(`m\.xml:\d+:\d+`)

func TestSelectKind(t *testing.T) {
	const (
		include = `<xi:include href="new.xml"/>`
		kaazing = `xmlns="http://xmlns.kaazing.org/2016/06/gateway" `
	)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "new.xml"), []byte(`<gateway-config kz:defaults="1.4"/>`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		attributes, body string
		flag, want       Kind
		finding          string
	}{
		{want: KzfastFile},
		{attributes: kaazing, want: KaazingFile},
		{attributes: `xmlns="http://xmlns.kaazing.com/2012/09/gateway"`, want: KaazingFile},
		{attributes: kaazing + `xmlns:kz="urn:kzfast:config:1"`, want: KaazingFile},
		{attributes: `xmlns:kz="urn:kzfast:config:1"`, want: KzfastFile},
		{attributes: kaazing, flag: KzfastFile, want: KzfastFile},
		{flag: KaazingFile, want: KaazingFile},
		{attributes: `kz:defaults="1.3"`, flag: KzfastFile, want: KaazingFile},
		{attributes: kaazing + `kz:defaults="1.4"`, want: KzfastFile},
		{attributes: kaazing + `kz:defaults="1.5"`, flag: KaazingFile, want: KzfastFile},
		{attributes: kaazing + `xmlns:x="urn:kzfast:config:1" x:defaults=' 1.4 '`, want: KzfastFile},
		{attributes: `kz:defaults="${NO_SUCH_VERSION:-1.3}"`, want: KaazingFile},
		{attributes: kaazing, body: include, want: KzfastFile},
		{attributes: `kz:defaults="1.5"`, body: include, want: KzfastFile},
		{attributes: `kz:defaults="1.3"`, body: include, finding: "new.xml:1:1: [KZ-26] error: kz:defaults chooses a kzfast file here and a KAAZING file at line 1 of"},
		{attributes: `kz:defaults="1.6"`, finding: `m.xml:1:1: [KZ-26] error: kz:defaults "1.6" names no kind of file; remove it`},
		{attributes: `kz:defaults=""`, finding: "names no kind of file"},
		{attributes: kaazing + `defaults="1.4"`, want: KaazingFile, finding: `write <gateway-config kz:defaults="1.5">`},
		{body: element("kz:defaults", "1.4"), finding: `write <gateway-config kz:defaults="1.5">`},
	} {
		text := "<gateway-config " + tt.attributes + ">" + tt.body + serviceOf("echo", "ws://a/", "", "") + "</gateway-config>"
		c, ds := Parse(filepath.Join(dir, "m.xml"), []byte(text), Options{Kind: tt.flag})
		if got := ds.String(); !strings.Contains(got, tt.finding) || tt.finding == "" && got != "" {
			t.Errorf("%s: got %q, want %q", text, got, tt.finding)
		}
		if c != nil && c.Kind() != tt.want {
			t.Errorf("%s with the flag %q: got a %s, want a %s", text, tt.flag, c.Kind(), tt.want)
		}
	}
}

func TestMembersWithFilesOfDifferentKindsHaveDifferentHashes(t *testing.T) {
	if body := serviceOf("echo", "ws://a/", "", ""); parseWith(t, KaazingFile, body).Hash() == parseWith(t, KzfastFile, body).Hash() {
		t.Error("the hashes are equal")
	}
}

func TestKindAddsNoFindingToAnySample(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.xml")
	valid := 0
	for _, file := range files {
		c, before := Load(file, Options{Kind: KaazingFile})
		if c == nil {
			continue
		}
		valid++
		_, after := Load(file, Options{Kind: KzfastFile})
		for _, d := range after {
			if !slices.ContainsFunc(before, func(old Diagnostic) bool { return old.Pos == d.Pos && old.Rule == d.Rule }) {
				t.Errorf("new finding: %s", d)
			}
		}
	}
	if valid < 20 {
		t.Fatalf("only %d valid samples", valid)
	}
}
