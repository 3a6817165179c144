package archtest

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	// maxGuideWords keeps the pages that people read through at about two hours of reading.
	maxGuideWords = 32_000
	// maxReferenceWords leaves room for what an operator can observe and set, but not for the inner cases of heuristics.
	maxReferenceWords = 69_700
	// maxDeveloperWords leaves room for reasons, limits and methods, but not for stories of past runs.
	maxDeveloperWords = 45_000
	// maxCellWords keeps a table easy to scan.
	maxCellWords = 70
)

// The parts of the manual, as patterns below the root of the repository.
var (
	guidePages     = []string{"README.md", "BENCHMARKS.md", "docs/*.md", "docs/recipes/*.md"}
	referencePages = []string{"docs/reference/*.md"}
	developerPages = []string{"docs/dev/*.md"}
)

// readPages returns the text of each page that matches one of the patterns, by its path.
func readPages(t *testing.T, patterns []string) map[string]string {
	t.Helper()
	texts := make(map[string]string)
	for _, pattern := range patterns {
		pages, err := filepath.Glob("../../" + pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			texts[page] = string(text)
		}
	}
	return texts
}

// TestManualStaysWithinItsWordBudget counts as wc -w does, so code blocks and tables count too.
func TestManualStaysWithinItsWordBudget(t *testing.T) {
	for _, part := range []struct {
		patterns []string
		limit    int
		remedy   string
	}{
		{guidePages, maxGuideWords, "link to the reference instead of repeating it"},
		{referencePages, maxReferenceWords, "cut repetition, or move inner cases to the comments of their code"},
		{developerPages, maxDeveloperWords, "cut past runs, and what the manual or the code's comments already say"},
	} {
		words := 0
		for _, text := range readPages(t, part.patterns) {
			words += len(strings.Fields(text))
		}
		if words > part.limit {
			t.Errorf("%v have %d words, limit %d: %s", part.patterns, words, part.limit, part.remedy)
		}
	}
}

func TestManualHasShortTableCells(t *testing.T) {
	for page, text := range readPages(t, slices.Concat(guidePages, referencePages)) {
		for i, line := range strings.Split(text, "\n") {
			if !strings.HasPrefix(strings.TrimSpace(line), "|") {
				continue
			}
			// An escaped bar does not end a cell.
			row := strings.ReplaceAll(line, `\|`, "/")
			for cell := range strings.SplitSeq(row, "|") {
				if words := len(strings.Fields(cell)); words > maxCellWords {
					t.Errorf("%s:%d: a cell has %d words, limit %d: split the row, or write a paragraph", page, i+1, words, maxCellWords)
				}
			}
		}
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
