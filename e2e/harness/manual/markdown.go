//go:build linux

package manual

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	extensionast "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/text"
)

// A Document is a Markdown file.
type Document struct {
	file    string // from the root of the repository
	steps   []*step
	links   []link
	anchors map[string]bool
	Faults  []string
}

// A step is a code block of a page, or what a comment has a reader do.
type step struct {
	line     int
	language string // "run" for a comment
	title    string // names a file
	text     string
	test     string // the Go test that runs it
	excuse   string // why none can
	after    *step  // the one right before, with no text between
}

type link struct {
	line int
	to   string
}

var (
	remark    = regexp.MustCompile(`(?s)^\s*<!--\s*(run|test|not run):\s*(.*?)\s*-->\s*$`)
	titled    = regexp.MustCompile(`^\S+.*\btitle="([^"]+)"`)
	attribute = regexp.MustCompile(`\b(?:href|src|srcset)="([^"]+)"`)
	markdown  = goldmark.New(goldmark.WithExtensions(extension.GFM))
)

// ReadPage finds what a page shows.
func ReadPage(file string, source []byte) *Document {
	r := &pageReader{Document: &Document{file: file, anchors: make(map[string]bool)}, source: source}
	_ = ast.Walk(markdown.Parser().Parse(text.NewReader(source)), func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if entering {
			r.visit(n)
		}
		return ast.WalkContinue, nil
	})
	return r.Document
}

type pageReader struct {
	*Document
	source []byte
	last   *step // the one right before
	note   *step // what a comment says of the next block
	rest   *step // and what one says of all that follow
}

func (r *pageReader) visit(n ast.Node) {
	switch n := n.(type) {
	case *ast.Link:
		r.links = append(r.links, link{r.line(n.Parent()), string(n.Destination)})
	case *ast.Image:
		r.links = append(r.links, link{r.line(n.Parent()), string(n.Destination)})
	case *ast.CodeBlock:
		r.add(&step{line: r.line(n), text: string(n.Lines().Value(r.source))})
		r.note = nil
	case *ast.FencedCodeBlock:
		s := &step{line: r.line(n), language: string(n.Language(r.source)), text: string(n.Lines().Value(r.source))}
		if n.Info != nil {
			if m := titled.FindSubmatch(n.Info.Value(r.source)); m != nil {
				s.title = string(m[1])
			}
		}
		r.add(s)
		r.note = nil
	case *ast.HTMLBlock:
		r.html(n)
	case *ast.Heading:
		r.anchor(string(n.Lines().Value(r.source)))
		r.text()
	case *ast.Paragraph, *ast.TextBlock, *extensionast.Table:
		r.text()
	}
}

func (r *pageReader) line(n ast.Node) int {
	return 1 + bytes.Count(r.source[:max(n.Pos(), 0)], []byte("\n"))
}

// add finds out who runs a step.
func (r *pageReader) add(s *step) {
	s.after = r.last
	from := r.rest
	if r.note != nil {
		from = r.note
	} else if s.prints() {
		from = s.after
	}
	if from != nil {
		s.test, s.excuse = from.test, from.excuse
	}
	if s.test == "TestPages" { // in a page whose other blocks another test runs
		s.test = ""
	}
	r.steps = append(r.steps, s)
	r.last = s
}

func (r *pageReader) html(n *ast.HTMLBlock) {
	html := string(n.Lines().Value(r.source))
	if n.HasClosure() {
		html += string(n.ClosureLine.Value(r.source))
	}
	for _, m := range attribute.FindAllStringSubmatch(html, -1) {
		r.links = append(r.links, link{r.line(n), m[1]})
	}
	m := remark.FindStringSubmatch(html)
	if m == nil {
		return
	}
	switch m[1] {
	case "run":
		r.add(&step{line: r.line(n), language: "run", text: m[2]})
	case "test":
		r.note = &step{line: r.line(n), test: m[2]}
	case "not run":
		r.note = &step{line: r.line(n), excuse: m[2]}
	}
}

// text comes between blocks.
func (r *pageReader) text() {
	if r.note != nil && r.note.excuse != "" {
		r.fault(r.note.line, "no code block follows this comment")
	} else if r.note != nil {
		r.rest = r.note
	}
	r.last, r.note = nil, nil
}

// prints reports whether the block is what the one before it prints.
func (s *step) prints() bool {
	return s.language == "text" && s.after != nil && (s.after.language == "sh" || s.after.language == "run")
}

func (p *Document) fault(line int, format string, args ...any) {
	p.Faults = append(p.Faults, fmt.Sprintf("%s:%d: %s", p.file, line, fmt.Sprintf(format, args...)))
}

var linked = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)

// anchor notes the name that GitHub gives to a heading.
func (p *Document) anchor(heading string) {
	name := strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsNumber(r):
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(linked.ReplaceAllString(heading, "$1")))
	unique := name
	for n := 1; p.anchors[unique]; n++ {
		unique = fmt.Sprintf("%s-%d", name, n)
	}
	p.anchors[unique] = true
}
