package migrate

import (
	"slices"
	"strings"
)

// Edits are changes of a text at places of it. They do not overlap.
type edits struct {
	text string
	list []edit
}

// An edit puts other text in the place of a span.
type edit struct {
	span
	with string
}

// replace puts other text in the place of a span. Its lines end as those of the file do.
func (e *edits) replace(s span, with string) {
	if strings.Contains(e.text, "\r\n") {
		with = strings.ReplaceAll(with, "\n", "\r\n")
	}
	e.list = append(e.list, edit{s, with})
}

func (e *edits) insert(at int, text string) { e.replace(span{at, at}, text) }

// rename gives an element another name.
func (e *edits) rename(x *element, name string) {
	from := x.start + 1 + len(x.prefix)
	e.replace(span{from, from + len(x.name)}, name)
	if x.tail < x.end {
		from = x.tail + 2 + len(x.prefix)
		e.replace(span{from, from + len(x.name)}, name)
	}
}

// remove takes an element out, and its line when nothing else stands there.
func (e *edits) remove(x *element) { e.replace(e.line(x), "") }

// line is the span of an element, with its whole line when it is alone there.
func (e *edits) line(x *element) span {
	from := len(strings.TrimRight(e.text[:x.start], " \t"))
	rest := strings.TrimLeft(e.text[x.end:], " \t\r")
	if from > 0 && e.text[from-1] == '\n' && strings.HasPrefix(rest, "\n") {
		return span{from, len(e.text) - len(rest) + 1}
	}
	return span{x.start, x.end}
}

// before puts elements in front of another one, each on a line of its own if that has one.
func (e *edits) before(x *element, lines ...string) {
	for _, l := range e.lines(x, lines) {
		e.insert(x.start, l+e.gap(x))
	}
}

// after puts elements behind another one, each on a line of its own if that has one.
func (e *edits) after(x *element, lines ...string) {
	for _, l := range e.lines(x, lines) {
		e.insert(x.end, e.gap(x)+l)
	}
}

// lines gives new elements the prefix of the one around x and, where they are indented, the white
// space that the file uses for a level.
func (e *edits) lines(x *element, lines []string) (written []string) {
	names := strings.NewReplacer("</", "</"+x.parent.prefix, "<", "<"+x.parent.prefix)
	unit := ""
	if e.gap(x) != "" {
		unit = e.unit(x)
	}
	for _, l := range lines {
		written = append(written, names.Replace(strings.ReplaceAll(l, "\t", unit)))
	}
	return written
}

// unit is the white space by which x stands further in than its parent; two blanks when that
// cannot be told.
func (e *edits) unit(x *element) string {
	if x.parent != nil {
		if more, ok := strings.CutPrefix(e.indent(x), e.indent(x.parent)); ok && more != "" {
			return more
		}
	}
	return "  "
}

// gap is what stands between x and elements beside it: a new line and its indentation, or nothing
// when it shares its line.
func (e *edits) gap(x *element) string {
	before := strings.TrimRight(e.text[:x.start], " \t")
	if !strings.HasSuffix(before, "\n") {
		return ""
	}
	return "\n" + e.text[len(before):x.start]
}

// indent is the white space that an element stands behind, if nothing else is before it in its line.
func (e *edits) indent(x *element) string { return strings.TrimPrefix(e.gap(x), "\n") }

// disable makes a comment of an element, and says why. Comments inside of it lose their marks,
// for a comment cannot hold another.
func (e *edits) disable(x *element, why string) {
	gap := "\n" + e.indent(x)
	if !strings.Contains(e.text[x.start:x.end], "\n") {
		gap = " "
	}
	e.insert(x.start, "<!-- "+comment(why)+gap)
	for i := x.start + 1; i < x.end; i++ {
		if e.text[i-1:i+1] == "--" {
			e.insert(i, " ")
		}
	}
	e.insert(x.end, gap+"-->")
}

// deepen indents the lines from one element to another one beside it. Texts of several lines
// stay as they are.
func (e *edits) deepen(first, last *element, by string) {
	if e.gap(first) == "" {
		return
	}
	e.insert(first.start, by)
	for i := first.start + 1; i < last.end; i++ {
		if e.text[i-1] != '\n' {
			continue
		}
		if x := first.parent.at(i); len(x.children) > 0 || x.start == i {
			e.insert(i, by)
		}
	}
}

// comment makes a text fit for a comment.
func comment(text string) string {
	for strings.Contains(text, "--") {
		text = strings.ReplaceAll(text, "--", "- -")
	}
	return text
}

// apply gives the changed text.
func (e *edits) apply() string {
	slices.SortStableFunc(e.list, func(a, b edit) int { return a.from - b.from })
	var b strings.Builder
	done := 0
	for _, x := range e.list {
		if x.from < done {
			continue // in what an edit has taken out
		}
		b.WriteString(e.text[done:x.from])
		b.WriteString(x.with)
		done = x.to
	}
	b.WriteString(e.text[done:])
	return b.String()
}

// moved is where the text at an offset stands afterwards.
func (e *edits) moved(offset int) int {
	shift := 0
	for _, x := range e.list {
		switch {
		case x.to <= offset && x.from < offset, x.from == offset && x.to == offset:
			shift += len(x.with) - (x.to - x.from)
		case x.from <= offset && offset < x.to:
			return x.from + shift
		}
	}
	return offset + shift
}
