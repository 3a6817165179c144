package archtest

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// maxManualWords keeps the manual at about two hours of reading. Reference pages are for look-up and do not count.
const maxManualWords = 31_000

// TestManualStaysWithinItsWordBudget counts as wc -w does, so code blocks and tables count too.
func TestManualStaysWithinItsWordBudget(t *testing.T) {
	guides, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(guides) == 0 {
		t.Fatalf("no guides found: %v", err)
	}
	words := 0
	for _, page := range append(guides, "../../README.md", "../../BENCHMARKS.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		words += len(bytes.Fields(text))
	}
	if words > maxManualWords {
		t.Errorf("README.md, BENCHMARKS.md and docs/*.md have %d words, limit %d: cut repetition, or move details to docs/reference", words, maxManualWords)
	}
}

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
