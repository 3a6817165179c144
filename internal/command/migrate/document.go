package migrate

import (
	"encoding/xml"
	"errors"
	"io"
	"strings"
)

// An element is one element of a file, and where its markup stands.
type element struct {
	space, name string
	prefix      string // as written, with its colon: "k:"
	start, body int    // of the start tag, and behind it
	tail, end   int    // of the end tag, and behind it; <a/> has none, and tail is end
	text        string // its own text, trimmed
	namespaces  []declaration
	parent      *element
	children    []*element
}

// A span is a part of the text.
type span struct{ from, to int }

// A declaration is an xmlns attribute: the namespace, and where it stands between the quotes.
type declaration struct {
	span
	space string
}

// parse gives the document element of a text that the loader has read before.
func parse(text string) (*element, error) {
	dec := xml.NewDecoder(strings.NewReader(text))
	dec.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	var root, open *element
	for {
		at := int(dec.InputOffset())
		token, err := dec.Token()
		if errors.Is(err, io.EOF) && root != nil {
			return root, nil
		}
		if err != nil {
			return nil, err
		}
		behind := int(dec.InputOffset())
		switch t := token.(type) {
		case xml.StartElement:
			e := &element{space: t.Name.Space, name: t.Name.Local, start: at, body: behind, parent: open}
			tag := text[at:behind]
			if written, _, ok := strings.Cut(tag[1:1+strings.IndexAny(tag[1:], " \t\r\n/>")], ":"); ok {
				e.prefix = written + ":"
			}
			e.namespaces = declarations(tag, at, t.Attr)
			if open != nil {
				open.children = append(open.children, e)
			} else {
				root = e
			}
			open = e
		case xml.EndElement:
			open.tail, open.end = at, behind
			open.text = strings.Join(strings.Fields(open.text), " ") // as formatters may have wrapped it
			open = open.parent
		case xml.CharData:
			if open != nil {
				open.text += string(t)
			}
		}
	}
}

// declarations finds the xmlns attributes of a start tag that begins at that offset of the text.
func declarations(tag string, at int, attributes []xml.Attr) (found []declaration) {
	i := strings.IndexAny(tag, " \t\r\n")
	for _, a := range attributes {
		from := i + strings.IndexByte(tag[i:], '=')
		from += strings.IndexAny(tag[from:], `"'`) + 1
		to := from + strings.IndexByte(tag[from:], tag[from-1])
		if a.Name.Space == "xmlns" || a.Name.Space == "" && a.Name.Local == "xmlns" {
			found = append(found, declaration{span{at + from, at + to}, a.Value})
		}
		i = to + 1
	}
	return found
}

// one gives the first child of that name, nil when there is none. e may be nil.
func (e *element) one(name string) *element {
	for _, c := range e.all(name) {
		return c
	}
	return nil
}

// all gives the children of that name in the namespace of the document.
func (e *element) all(name string) (found []*element) {
	if e == nil {
		return nil
	}
	for _, c := range e.children {
		if c.name == name && strings.EqualFold(c.space, e.space) {
			found = append(found, c)
		}
	}
	return found
}

// value is the text of the child of that name.
func (e *element) value(name string) string {
	if c := e.one(name); c != nil {
		return c.text
	}
	return ""
}

// everything lists an element and all below it.
func (e *element) everything() []*element {
	list := []*element{e}
	for _, c := range e.children {
		list = append(list, c.everything()...)
	}
	return list
}

// at gives the innermost element that holds an offset.
func (e *element) at(offset int) *element {
	for _, c := range e.children {
		if c.start <= offset && offset < c.end {
			return c.at(offset)
		}
	}
	return e
}
