package migrate

import (
	"fmt"
	"io"
	"strings"
)

// width is where lines for a terminal end.
const width = 100

// A Section is the findings of a kind under their heading.
type Section struct {
	Kind          Kind
	Title, Remedy string // Remedy begins the line of what to do
	Findings      []Finding
}

// Sections gives the findings in the order in which somebody needs them, in two parts: the
// checklists stand between them.
func (p *Report) Sections() (first, then []Section) {
	section := func(k Kind, title, remedy string) Section { return Section{k, title, remedy, p.of(k)} }
	return []Section{
		section(Broken, "Fix first: the gateway does not start", "remedy: "),
		section(Gone, "Not supported", "instead: "),
		section(Look, "Needs manual changes", "remedy: "),
	}, []Section{
		section(Advice, "Unchanged, but could be improved", "better: "),
		section(Same, "Rewritten with the same meaning", ""),
	}
}

// WriteText writes the report for a terminal.
func (p *Report) WriteText(w io.Writer) error {
	var b strings.Builder
	for _, f := range p.Files {
		wrap(&b, "", f.Summary())
	}
	first, then := p.Sections()
	writeSections(&b, first)
	for _, l := range p.Checklists {
		fmt.Fprintf(&b, "\n%s\n", l.Title)
		for _, x := range l.Items {
			wrap(&b, fmt.Sprintf("  [%c] %d ", "x ?"[x.State], x.Number), x.Text)
			if x.Detail != "" {
				wrap(&b, "        ", x.Detail)
			}
		}
	}
	writeSections(&b, then)
	_, err := io.WriteString(w, b.String())
	return err
}

func writeSections(b *strings.Builder, sections []Section) {
	for _, s := range sections {
		if len(s.Findings) > 0 {
			fmt.Fprintf(b, "\n%s\n", s.Title)
		}
		for _, x := range s.Findings {
			wrap(b, "  - ", x.What)
			if x.Remedy != "" {
				wrap(b, "    ", s.Remedy+x.Remedy)
			}
			wrap(b, "    ", x.Places())
		}
	}
}

// Summary says in a line what becomes of a file.
func (f *File) Summary() string {
	if f.From == "" {
		return f.Name + ": " + f.Outlook()
	}
	return f.Name + " (" + f.From + "): " + f.Outlook()
}

// Outlook says which services run as before.
func (f *File) Outlook() string {
	switch {
	case f.New == "":
		return "cannot be read"
	case f.cfg == nil:
		return fmt.Sprintf("as before: none of %d services until the errors below are fixed", f.Services)
	}
	const most = 12
	text := fmt.Sprintf("as before: %d of %d services", len(f.Running), f.Services)
	if len(f.Running) > 0 {
		text += " (" + strings.Join(f.Running[:min(most, len(f.Running))], ", ")
		if more := len(f.Running) - most; more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		text += ")"
	}
	return text
}

// wrap writes words in lines that begin below the text behind mark.
func wrap(b *strings.Builder, mark, text string) {
	column := 0
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
			b.WriteString(mark)
			column = len(mark)
		case column+1+len(word) > width:
			b.WriteString("\n" + strings.Repeat(" ", max(len(mark), 2)))
			column = max(len(mark), 2)
		default:
			b.WriteByte(' ')
			column++
		}
		b.WriteString(word)
		column += len(word)
	}
	b.WriteByte('\n')
}
