package archtest

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// A citation is `NAME.md §N.M`, several sections of one document, or `NAME.md, "Heading"`.
	citation = regexp.MustCompile(`\b([a-z][a-z-]*\.md)((?:(?:,| and| to|-)? ?§\d+(?:\.\d+)*)+)`)
	section  = regexp.MustCompile(`§(\d+(?:\.\d+)*)`)
	inWords  = regexp.MustCompile(`\b([a-z][a-z-]*\.md), "([^"]+)"`)
	heading  = regexp.MustCompile(`(?m)^#+ (?:(\d+(?:\.\d+)*)\.? )?(.+)$`)

	// lineBreak joins the lines of a comment, so that a citation may be cut by one.
	lineBreak = regexp.MustCompile(`\s*\n[\s/]*`)
)

// TestCitations follows each citation in Go and Markdown to its heading in a page below docs.
func TestCitations(t *testing.T) {
	const root = "../.."
	headings := make(map[string][]string)
	follow := func(path, doc, to string) {
		if _, read := headings[doc]; !read {
			headings[doc] = headingsOf(t, root, doc)
		}
		if !slices.Contains(headings[doc], to) {
			t.Errorf("%s cites %s, %s: no page of that name below docs has such a heading", path, doc, to)
		}
	}
	eachText(t, root, func(path string, text []byte) {
		if !bytes.Contains(text, []byte(".md")) || !bytes.Contains(text, []byte("§")) && !bytes.Contains(text, []byte(".md,")) {
			return // the expressions are slow under the race detector
		}
		joined := lineBreak.ReplaceAllString(string(text), " ")
		for _, c := range citation.FindAllStringSubmatch(joined, -1) {
			for _, s := range section.FindAllStringSubmatch(c[2], -1) {
				follow(path, c[1], s[1])
			}
		}
		for _, c := range inWords.FindAllStringSubmatch(joined, -1) {
			follow(path, c[1], c[2])
		}
	})
}

// TestNamedTests looks for the tests that pages name, in full or by the beginning of their names.
func TestNamedTests(t *testing.T) {
	name, function := regexp.MustCompile(`\bTest[A-Z]\w*`), regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	var tests []string
	named := make(map[string]string) // and the page
	eachText(t, "../..", func(path string, text []byte) {
		switch {
		case strings.HasSuffix(path, ".md"):
			for _, n := range name.FindAllString(string(text), -1) {
				named[n] = path
			}
		case strings.HasSuffix(path, "_test.go"):
			for _, f := range function.FindAllStringSubmatch(string(text), -1) {
				tests = append(tests, f[1])
			}
		}
	})
	for n, page := range named {
		if !slices.ContainsFunc(tests, func(test string) bool { return strings.HasPrefix(test, n) }) {
			t.Errorf("%s names %s: no such test", page, n)
		}
	}
}

// eachText reads the Go and Markdown files below root.
func eachText(t *testing.T, root string, read func(path string, text []byte)) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() {
			if name := e.Name(); path != root && strings.HasPrefix(name, ".") || name == "node_modules" || name == "bin" {
				return fs.SkipDir
			}
			return nil
		}
		if ext := filepath.Ext(path); ext != ".go" && ext != ".md" {
			return nil
		}
		text, err := os.ReadFile(path)
		if err == nil {
			read(path, text)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// headingsOf lists the numbers and words of the headings of the documents of that name; nil when there is none.
func headingsOf(t *testing.T, root, doc string) (found []string) {
	t.Helper()
	for _, dir := range []string{"docs/dev/spec", "docs/dev", "docs/reference", "docs"} {
		text, err := os.ReadFile(filepath.Join(root, dir, doc))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range heading.FindAllStringSubmatch(string(text), -1) {
			found = append(found, h[1], h[2])
		}
	}
	return found
}
