//go:build linux

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	linkedProgram = regexp.MustCompile(`\]\(\.\./e2e/((?:libraries|apps)/[^)]+)\)`)
	fencedCode    = regexp.MustCompile("(?s)```(?:js|python|go|java|csharp|sh)\n(.*?\n)```")
)

// TestClientsPage holds docs/clients.md to what TestWithClientLibraries runs.
func TestClientsPage(t *testing.T) {
	t.Parallel()
	showsPrograms(t, "../docs/clients.md", "libraries/*/*.*")
}

// TestHandoverPage holds the last section of docs/zero-downtime.md to what TestWithRestartedServers runs.
func TestHandoverPage(t *testing.T) {
	t.Parallel()
	showsPrograms(t, "../docs/zero-downtime.md#Backend handover", "apps/sum/*.*", "apps/sum/*/*.*")
}

// showsPrograms reports whether a page links every program, and each of its snippets stands in one of them word for word.
// With FILE#HEADING it reads the page from that heading on.
func showsPrograms(t *testing.T, file string, patterns ...string) {
	t.Helper()
	file, heading, _ := strings.Cut(file, "#")
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	page := string(b)
	if heading != "" {
		_, page, _ = strings.Cut(page, "\n## "+heading+"\n")
	}
	var programs []string
	for _, m := range linkedProgram.FindAllStringSubmatch(page, -1) {
		text, err := os.ReadFile(m[1])
		if err != nil {
			t.Error(err)
		}
		programs = append(programs, plainIndent(string(text)))
	}
	for _, m := range fencedCode.FindAllStringSubmatch(page, -1) {
		if !strings.Contains(strings.Join(programs, "\n"), plainIndent(m[1])) {
			t.Errorf("no linked program has these lines:\n%s", m[1])
		}
	}
	var files []string
	for _, pattern := range patterns {
		found, _ := filepath.Glob(pattern)
		files = append(files, found...)
	}
	for _, file := range files {
		switch filepath.Ext(file) {
		case ".html", ".js", ".mjs", ".py", ".java", ".sh", ".go", ".cs":
			if !strings.Contains(page, "(../e2e/"+file+")") {
				t.Errorf("%s is not linked", file)
			}
		}
	}
}

// plainIndent takes the indentation away, which a part of a program may have
// less of.
func plainIndent(text string) string {
	return regexp.MustCompile(`(?m)^[ \t]+`).ReplaceAllString(text, "")
}
