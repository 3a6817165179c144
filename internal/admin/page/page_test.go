package page

import (
	"compress/gzip"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

// maxCompressed is what a phone at night has to load at most.
const maxCompressed = 150_000

func each(t *testing.T, do func(name string, text []byte)) {
	t.Helper()
	err := fs.WalkDir(Files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(Files, name)
		do(name, text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

type counter int

func (c *counter) Write(p []byte) (int, error) { *c += counter(len(p)); return len(p), nil }

func TestSize(t *testing.T) {
	var all counter
	each(t, func(_ string, text []byte) {
		z := gzip.NewWriter(&all)
		_, _ = z.Write(text)
		_ = z.Close()
	})
	t.Logf("%d bytes compressed", all)
	if all > maxCompressed {
		t.Errorf("the page has %d bytes compressed, more than %d", all, maxCompressed)
	}
}

var (
	imported  = regexp.MustCompile(`(?m)^(?:import|export)[^;]*? from '([^']+)';`)
	linked    = regexp.MustCompile(`(?:src|href)="([^"#][^"]*)"`)
	elsewhere = regexp.MustCompile(`(?i)(?:src|href|url|import|fetch)\s*[=(]?\s*["'\x60(]+\s*(?:https?:)?//`)
)

// TestAddresses finds modules and files that are not there, and what would be fetched
// from the root or from another host.
func TestAddresses(t *testing.T) {
	each(t, func(name string, text []byte) {
		var addresses [][][]byte
		switch {
		case strings.HasPrefix(name, "lib/"):
			return
		case path.Ext(name) == ".js":
			addresses = imported.FindAllSubmatch(text, -1)
		case path.Ext(name) == ".html":
			addresses = linked.FindAllSubmatch(text, -1)
		}
		for _, a := range addresses {
			target := string(a[1])
			if strings.HasPrefix(target, "api/") {
				continue
			}
			if _, err := fs.Stat(Files, path.Join(path.Dir(name), target)); err != nil {
				t.Errorf("%s leads to %q: %v", name, target, err)
			}
		}
		if found := elsewhere.Find(text); found != nil {
			t.Errorf("%s goes to another host: %q", name, found)
		}
	})
}

// TestPolicy finds what default-src 'self' forbids.
func TestPolicy(t *testing.T) {
	text, err := fs.ReadFile(Files, "index.html")
	if err != nil {
		t.Fatal(err)
	}
	if inline := regexp.MustCompile(`<style|style=|\son\w+=|<script[^>]*>[^<]`).Find(text); inline != nil {
		t.Errorf("index.html has %q", inline)
	}
	each(t, func(name string, text []byte) {
		if found := regexp.MustCompile(`\beval\(|new Function|dangerouslySetInnerHTML:|\.innerHTML\s*=|insertAdjacentHTML|["'(]data:`).Find(text); found != nil && !strings.HasPrefix(name, "lib/") {
			t.Errorf("%s has %q", name, found)
		}
	})
}
