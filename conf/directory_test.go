package conf

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
)

func TestMIME(t *testing.T) {
	c := mustParse(t, "m.xml", `<service><name>web</name><accept>http://h:1/</accept><type>directory</type>
	  <properties><directory>/</directory></properties>
	  <mime-mapping><extension>TXT</extension><mime-type>text/x-mine</mime-type></mime-mapping>
	  <mime-mapping><extension>.md</extension><mime-type>text/markdown</mime-type></mime-mapping></service>`)
	for ext, want := range map[string]string{
		"html": "text/html", "js": "text/javascript", "svg": "image/svg+xml", "json": "application/json",
		"woff2": "font/woff2", "txt": "text/x-mine", "md": "text/markdown", "bin": "", "pdf": "application/pdf", "mp4": "video/mp4", "webp": "image/webp", "csv": "text/csv", "jpg": "image/jpeg",
		"manifest": "text/cache-manifest", "apk": "application/vnd.android.package-archive",
	} {
		if got := c.Services[0].MIME[ext]; got != want {
			t.Errorf("%s is %q, want %q", ext, got, want)
		}
	}
}

func directoryWith(properties string) string {
	return "<service><name>web</name><accept>http://h:1/</accept><type>directory</type><properties>\n" + properties + "</properties></service>"
}

func TestFallbackIsReadAsPeopleTypeIt(t *testing.T) {
	for text, want := range map[string]string{" index.html\n": "index.html", "/index.html": "index.html", "./app/200.html": "app/200.html"} {
		if got := mustParse(t, "a.xml", directoryWith(element("directory", "/")+element("kz:fallback", text))).Services[0].Directory.Fallback; got != want {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
	}
}

func TestWrongFallbackNamesPlaceAndRemedy(t *testing.T) {
	for _, value := range []string{"../index.html", "/", "app/", "on", "$uri /index.html", "https://h/index.html", "/index.php?q"} {
		_, found := parseIn(t.TempDir(), "a.xml", directoryWith(element("directory", "/")+element("kz:fallback", value)), "")
		if text := fmt.Sprint(found); !strings.Contains(text, "a.xml:2") || !strings.Contains(text, "such as index.html") {
			t.Errorf("%q: got %s", value, text)
		}
	}
}

func TestAnyAbsoluteDirectoryCanBeWrittenAsAFileURI(t *testing.T) {
	for _, dir := range []string{"/", "/commandcenter", "/my site/100%/a#b?c", "/${HOME}/é", "/a://b "} {
		uri := url.URL{Scheme: "file", Path: dir}
		want := filepath.Clean(dir)
		if got := mustParse(t, "a.xml", directoryWith(element("directory", uri.String()))).Services[0].Directory.Directory; got != want {
			t.Errorf("%s is read as %q, want %q", &uri, got, want)
		}
	}
}
