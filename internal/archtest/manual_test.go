package archtest

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// kzfast accepts an undeclared kz prefix, but editors and other XML tools do not.
func TestExamplesDeclareTheirNamespace(t *testing.T) {
	example := regexp.MustCompile(`(?ms)^<gateway-config.*?</gateway-config>`)
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../docs/*/*.md"} {
		pages, err := filepath.Glob(pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			for _, file := range example.FindAll(text, -1) {
				if bytes.Contains(file, []byte("kz:")) && !bytes.Contains(file, []byte("xmlns:kz=")) {
					t.Errorf(`%s: add xmlns:kz="urn:kzfast:config:1" to <gateway-config>`, page)
				}
			}
		}
	}
}

// An example that overrides the kind of a file would hide what a user gets who sets nothing. Only the pages on upgrades
// have a reason to.
func TestManualSelectsNoDefaults(t *testing.T) {
	selection := regexp.MustCompile(`(?i)defaults[ =:"]+1\.\d`)
	exempt := []string{"CHANGELOG.md", "upgrade-notes.md"}
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../docs/*/*.md", "../../docs/recipes/conf/*.xml"} {
		pages, err := filepath.Glob(pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			if found := selection.Find(text); found != nil && !slices.Contains(exempt, filepath.Base(page)) {
				t.Errorf("%s has %q: remove it, or link to kaazing.md#two-kinds-of-file", page, found)
			}
		}
	}
}
