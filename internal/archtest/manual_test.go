package archtest

import (
	"bytes"
	"os"
	"path/filepath"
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
