package access

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const scraper = "0123456789abcdef0123456789abcdef"

const script = "fedcba9876543210fedcba9876543210"

func TestTokenFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "tokens")
	write := func(text string, mode os.FileMode) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	write("# programs\nprometheus viewer "+scraper+"\n\nnightly administrator "+script+"\n", 0o600)
	d := newOffice(t, func(o *Options) { o.TokenFile = path })
	b := newBrowser(d)
	asScraper, asScript := "Authorization: Bearer "+scraper, "Authorization: Bearer "+script
	noHeader := "X-Requested-With: " // which programs need not send
	wants(t, "scrape", b.do("GET /metrics", asScraper, noHeader), http.StatusOK)
	wants(t, "scraper drains", b.do("POST /drain", asScraper, noHeader), http.StatusForbidden)
	wants(t, "script drains", b.do("POST /drain", asScript, noHeader), http.StatusOK)
	wants(t, "unknown token", b.do("GET /metrics", asScraper+"0"), http.StatusUnauthorized)
	wants(t, "no token", b.do("GET /metrics", "Authorization: Bearer "), http.StatusUnauthorized)
	if !d.did("nightly /drain") {
		t.Error("nothing was drained")
	}
	write("prometheus viewer "+scraper+"\n", 0o600)
	wants(t, "a token that was taken away", b.do("GET /metrics", asScript), http.StatusUnauthorized)
	write("\xff\xfe"+strings.Join(strings.Split("\r\nscript viewer "+script+"\r\n", ""), "\x00")+"\x00", 0o600)
	wants(t, "a file as Windows saves it", b.do("GET /metrics", asScript), http.StatusOK)
	write("prometheus viewer "+scraper+"\n", 0o644)
	wants(t, "a file that others may read", b.do("GET /metrics", asScraper), http.StatusUnauthorized)
	if err := CheckTokenFile(path); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("without a remedy: %v", err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	wants(t, "no file", b.do("GET /metrics", asScraper), http.StatusUnauthorized)
}

func TestTokenLines(t *testing.T) {
	for text, want := range map[string]string{
		"a viewer short":                   "1: the token of a is shorter",
		"\na root " + scraper:              "2: write NAME ROLE TOKEN",
		"a viewer " + scraper + " b":       "1: write NAME ROLE TOKEN",
		"a viewer " + scraper + "\nviewer": "2: write NAME ROLE TOKEN",
	} {
		tokens, err := parseTokens(text)
		if err == nil || !strings.HasPrefix(err.Error(), want) || tokens != nil {
			t.Errorf("%q: %v", text, err)
		} else if strings.Contains(err.Error(), scraper) {
			t.Errorf("%q: a token in the message: %v", text, err)
		}
	}
}
