package migrate

import (
	"maps"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// A draft is the text of a file on its way to the new one, and what is to be said of it.
type draft struct {
	text    string
	notes   []note
	o       conf.Options
	missing []string // parameters without a value, as they are written
}

func newDraft(text string, o conf.Options) *draft {
	o.Define = maps.Clone(o.Define)
	if o.Define == nil {
		o.Define = make(map[string]string)
	}
	return &draft{text: text, o: o}
}

// load gives what the text means, and what is wrong with it. Parameters that the old gateway got from
// its command line or its environment are assumed, so that the rest can be judged.
func (d *draft) load(file string) (*conf.Config, conf.Diagnostics) {
	for {
		cfg, found := conf.Parse(file, []byte(d.text), d.o)
		if !d.assume(found) {
			return cfg, found
		}
	}
}

// A note is a finding that moves with the text it is about.
type note struct {
	kind         Kind
	offset       int
	what, remedy string
}

// change edits the text once, and reports whether anything changed.
func (d *draft) change(edit func(doc *element, e *edits)) bool {
	doc, err := parse(d.text)
	if err != nil {
		return false // the loader says why
	}
	e := &edits{text: d.text}
	edit(doc, e)
	d.text = e.apply()
	for i := range d.notes {
		d.notes[i].offset = e.moved(d.notes[i].offset)
	}
	return len(e.list) > 0
}

// say notes something about an element.
func (d *draft) say(k Kind, x *element, what, remedy string) {
	d.notes = append(d.notes, note{k, x.start, what, remedy})
}

// position gives the place of an offset.
func position(file, text string, offset int) conf.Pos {
	before := text[:min(offset, len(text))]
	return conf.Pos{File: file, Line: strings.Count(before, "\n") + 1, Col: len(before) - strings.LastIndexByte(before, '\n')}
}

// offset gives the offset of a place.
func offset(text string, p conf.Pos) int {
	at := 0
	for line := 1; line < p.Line; line++ {
		next := strings.IndexByte(text[at:], '\n')
		if next < 0 {
			break
		}
		at += next + 1
	}
	return min(at+max(p.Col-1, 0), len(text))
}
