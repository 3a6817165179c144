package proxy

import (
	"os"
	"strings"
	"testing"
)

func TestManualOnEndsIsShort(t *testing.T) {
	const maxRuleWords, maxCellWords = 170, 60
	page, err := os.ReadFile("../../../docs/reference/websocket-proxying.md")
	if err != nil {
		t.Fatal(err)
	}
	section := func(title string) string {
		_, rest, found := strings.Cut(string(page), "\n## "+title+"\n")
		if !found {
			t.Fatalf("the page has no section %q", title)
		}
		text, _, _ := strings.Cut(rest, "\n## ")
		return text
	}
	if n := len(strings.Fields(section("TCP streams"))); n > maxRuleWords {
		t.Errorf("the rules for TCP streams have %d words, limit %d", n, maxRuleWords)
	}
	for line := range strings.Lines(section("Delivery")) {
		if !strings.HasPrefix(line, "|") {
			continue
		}
		for cell := range strings.SplitSeq(line, "|") {
			if n := len(strings.Fields(cell)); n > maxCellWords {
				t.Errorf("a cell has %d words, limit %d: %s", n, maxCellWords, cell)
			}
		}
	}
}
