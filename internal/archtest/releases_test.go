package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// oldReleasePattern matches the releases of a changelog, except the newest. The short form, such as 1.4, counts only after
// the word "release", because it is also a ratio or a duration.
func oldReleasePattern(t *testing.T, changelog string) *regexp.Regexp {
	t.Helper()
	headings := regexp.MustCompile(`(?m)^## ((\d+\.\d+)\.\d+)$`).FindAllStringSubmatch(changelog, -1)
	if len(headings) < 2 {
		t.Fatalf("the changelog has %d releases, want several", len(headings))
	}
	var names []string
	for _, h := range headings[1:] {
		names = append(names, regexp.QuoteMeta(h[1]))
		if h[2] != headings[0][2] {
			names = append(names, `releases? `+regexp.QuoteMeta(h[2]))
		}
	}
	// The neighbors rule out a part of a longer number, such as an IP address.
	return regexp.MustCompile(`(?i)(?:^|[^\d.])(` + strings.Join(names, "|") + `)(?:$|[^\d.]|\.$|\.\D)`)
}

func TestOldReleasePattern(t *testing.T) {
	pattern := oldReleasePattern(t, "## 1.5.0\n\n## 1.4.0\n")
	for line, want := range map[string]bool{
		"A rollback to 1.4.0 closes it": true,
		"It needs 1.4.0.":               true,
		"Release 1.4 ignores it":        true,
		"kzfast_1.5.0-1_amd64.deb":      false,
		"after 1.4 s":                   false,
		"10.1.4.0/24 and 1.4.0.1":       false,
	} {
		if got := pattern.MatchString(line); got != want {
			t.Errorf("%q: got %v, want %v", line, got, want)
		}
	}
}

// TestManualNamesNoOldRelease keeps the guides and the reference about the current release.
func TestManualNamesNoOldRelease(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	pattern := oldReleasePattern(t, string(changelog))
	pages := []string{"../../README.md"}
	for _, folder := range []string{"docs", "docs/recipes", "docs/reference"} {
		found, err := filepath.Glob("../../" + folder + "/*.md")
		if err != nil || len(found) == 0 {
			t.Fatalf("no pages found in %s: %v", folder, err)
		}
		pages = slices.Concat(pages, found)
	}
	for _, page := range pages {
		if filepath.Base(page) == "upgrade-notes.md" {
			continue
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(string(text), "\n") {
			if m := pattern.FindStringSubmatch(line); m != nil {
				t.Errorf("%s:%d names %s: move that to CHANGELOG.md", page, i+1, m[1])
			}
		}
	}
}

func TestChangelogSummarizesEachRelease(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range strings.Split(string(changelog), "\n## ")[1:] {
		release, body, _ := strings.Cut(section, "\n\n")
		if release == "Unreleased" {
			continue
		}
		if summary, _, _ := strings.Cut(body, "\n\n"); strings.HasPrefix(summary, "- ") || strings.HasSuffix(summary, ":") {
			t.Errorf("%s does not begin with a summary", release)
		}
		if before, _, found := strings.Cut(body, "\nSecurity:\n"); found && strings.Contains(before, "\n- ") {
			t.Errorf("%s does not list security first", release)
		}
	}
}
