package conf

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"strings"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// A node is one element of the file.
type node struct {
	space    string // namespace URI
	name     string
	text     string // its own text, trimmed, after substitution
	pos, end Pos    // of the start tag, and behind the end tag
	parent   *node
	children []*node
	attrs    []xml.Attr
	pieces   []piece // its own text as read, without the indentation between its children
	entry    *Entry  // its row of the registry; nil before the grammar check, and for free-form ones
	bad      bool    // a fault of its value was reported: nobody looks at it again
}

// A piece is a run of text between two pieces of markup.
type piece struct {
	text  string
	cdata bool
	pos   Pos
}

func (n *node) kz() bool { return n.space == KZNamespace }

// tag is the element as a reader of the file would name it.
func (n *node) tag() string {
	if n.kz() {
		return "kz:" + n.name
	}
	return n.name
}

// hasTag reports whether n.tag() is tag, without building that string.
func (n *node) hasTag(tag string) bool {
	if n.kz() {
		name, ok := strings.CutPrefix(tag, "kz:")
		return ok && name == n.name
	}
	return n.name == tag
}

// all gives the children of that tag, in order.
func (n *node) all(tag string) []*node {
	var out []*node
	if n == nil {
		return nil
	}
	for _, c := range n.children {
		if c.hasTag(tag) {
			out = append(out, c)
		}
	}
	return out
}

// one gives the first child of that tag, nil when there is none.
func (n *node) one(tag string) *node {
	if n == nil {
		return nil
	}
	for _, c := range n.children {
		if c.hasTag(tag) {
			return c
		}
	}
	return nil
}

// value is the text of the child of that tag when it is there and sound.
func (n *node) value(tag string) (string, bool) {
	c := n.one(tag)
	if c == nil || c.bad {
		return "", false
	}
	return c.text, true
}

// spoilt reports whether the child of that tag is there, but not sound.
func (n *node) spoilt(tag string) bool {
	c := n.one(tag)
	return c != nil && c.bad
}

// isIndentedBlock reports whether n has children, and its text so far is one line break with white space.
func (n *node) isIndentedBlock() bool {
	if len(n.children) == 0 || len(n.pieces) != 1 {
		return false
	}
	text := n.pieces[0].text
	return strings.HasPrefix(text, "\n") && strings.TrimSpace(text) == ""
}

// holds reports whether a place is in the element.
func (n *node) holds(p Pos) bool {
	return p.File == n.pos.File && !p.before(n.pos) && p.before(n.end)
}

// before compares places of one file.
func (p Pos) before(q Pos) bool { return p.Line < q.Line || p.Line == q.Line && p.Col < q.Col }

// firstWord is where the first character of text that is no white space
// stands, when text starts at p.
func firstWord(p Pos, text string) Pos {
	blanks := len(text) - len(strings.TrimLeft(text, " \t\r\n"))
	return p.behind([]byte(text[:blanks]))
}

// A syntaxError is a fault of the XML itself.
type syntaxError struct {
	pos   Pos
	text  string
	empty bool // no element at all: the caller knows which one is wanted
}

// parseTree reads a whole file into a tree. Positions carry the name file.
func parseTree(file string, data []byte) (*node, *syntaxError) {
	top := Pos{File: file, Line: 1, Col: 1}
	if len(data) > fileSize.max {
		return nil, &syntaxError{pos: top, text: fileSize.exceeded()}
	}
	text, err := UTF8(data)
	if err != nil {
		return nil, &syntaxError{pos: top, text: err.Error()}
	}
	text = fileutil.Lines(text)
	b := treeBuilder{file: file, src: text, many: make(map[string]int)}
	b.dec = xml.NewDecoder(bytes.NewReader(text))
	b.dec.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	if err := b.run(); err != nil {
		return nil, err
	}
	return b.root, nil
}

type treeBuilder struct {
	file  string
	src   []byte
	dec   *xml.Decoder
	root  *node
	open  *node
	depth int
	count int
	many  map[string]int // services and users that stand in the document element
}

func (b *treeBuilder) pos() Pos {
	line, col := b.dec.InputPos()
	return Pos{File: b.file, Line: line, Col: col}
}

func (b *treeBuilder) run() *syntaxError {
	for {
		pos, offset := b.pos(), b.dec.InputOffset()
		tok, err := b.dec.Token()
		if errors.Is(err, io.EOF) {
			if b.root == nil {
				return &syntaxError{pos: pos, text: "the file holds no element", empty: true}
			}
			return nil
		}
		if err != nil {
			return b.broken(err, pos, offset)
		}
		if err := b.token(tok, pos, offset); err != nil {
			return err
		}
	}
}

func (b *treeBuilder) token(tok xml.Token, pos Pos, offset int64) *syntaxError {
	switch t := tok.(type) {
	case xml.StartElement:
		return b.start(t, pos)
	case xml.EndElement:
		b.open.end = b.pos()
		b.open = b.open.parent
		b.depth--
	case xml.CharData:
		if b.open == nil {
			if len(bytes.TrimSpace(t)) > 0 {
				return &syntaxError{pos: firstWord(pos, string(t)), text: "there is text outside the document element; a configuration is XML, with everything inside <gateway-config>"}
			}
			return nil
		}
		if b.open.isIndentedBlock() && len(bytes.TrimSpace(t)) == 0 {
			return nil // more indentation
		}
		cdata := bytes.HasPrefix(b.src[offset:], []byte("<![CDATA["))
		b.open.pieces = append(b.open.pieces, piece{string(t), cdata, pos})
	case xml.Directive:
		return &syntaxError{pos: pos, text: "a DOCTYPE or other declaration is not allowed; remove it"}
	}
	return nil
}

func (b *treeBuilder) start(t xml.StartElement, pos Pos) *syntaxError {
	n := &node{space: cmp.Or(usualPrefixes[t.Name.Space], t.Name.Space), name: t.Name.Local, pos: pos, parent: b.open, attrs: t.Attr}
	switch {
	case b.open != nil:
		b.open.children = append(b.open.children, n)
	case b.root != nil:
		return &syntaxError{pos: pos, text: "there is a second document element; a file has one"}
	default:
		b.root = n
	}
	b.depth++
	b.count++
	if b.depth == 2 {
		b.many[n.name]++
	}
	b.open = n
	for _, x := range []struct {
		limit
		count int
	}{{nesting, b.depth}, {elementCount, b.count}, {serviceCount, b.many["service"]}, {userCount, b.many["user"]}} {
		if x.count > x.max {
			return &syntaxError{pos: pos, text: x.exceeded()}
		}
	}
	return nil
}
