package conf

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
)

// referenceIntro explains the syntax that all options share.
//
//go:embed reference.txt
var referenceIntro string

const legacyIntro = `# Legacy KAAZING Gateway options

<!-- Generated from conf by "make golden". -->

These names occur in KAAZING Gateway configurations or in older ones of kzfast, and new configurations do not need them. An alias works like the option that it names.
An ignored option causes a warning, and a refused option causes an error. The [configuration reference](configuration.md) has all other options.
`

const javaIntro = `
## System properties

KAAZING Gateway took process-wide settings from Java system properties, usually in GATEWAY_OPTS. Some of them set the default of a kzfast option.
At startup, kzfast warns about properties that have no effect, except those marked as not needed.

| System property | Effect |
|---|---|
`

// ServiceTable lists every element, option and service type as Markdown, generated from the registry
// that the loader uses. Each block has all its rows, so that scripts can look them up by heading.
func ServiceTable() string { return referencePage(false) + "\n" + legacyPage() }

// A section is the registry's rows of one block.
type section struct {
	name string
	rows []Entry
}

// sections returns the legacy rows, or all others, by block. Legacy rows are aliases, options that are
// not served, and the children of such options, which take their parent's state.
func sections(legacy bool) (all []section) {
	unserved := make(map[string]Entry) // by the name of the block that it holds
	for _, e := range Registry() {
		if parent, ok := unserved[e.Parent]; ok {
			e.State, e.Note = parent.State, parent.Note
		}
		if e.holds != nil && e.State != Served {
			unserved[e.holds.name] = e
		}
		if legacy != (e.Alias != "" || e.State != Served) {
			continue
		}
		if len(all) == 0 || all[len(all)-1].name != e.Parent {
			all = append(all, section{name: e.Parent})
		}
		all[len(all)-1].rows = append(all[len(all)-1].rows, e)
	}
	return all
}

// referencePage documents the supported options. With brief, a block refers to an earlier block for
// the options that they share instead of repeating them.
func referencePage(brief bool) string {
	var b strings.Builder
	b.WriteString(referenceIntro)
	first := make(map[string]string) // the block in which a row was first printed
	for _, s := range sections(false) {
		var own, from []string
		shared := make(map[string][]string)
		for _, e := range s.rows {
			row := optionRow(&e)
			if earlier := first[row]; brief && earlier != "" && e.Type != Block && len(s.rows) > 2 {
				if !slices.Contains(from, earlier) {
					from = append(from, earlier)
				}
				shared[earlier] = append(shared[earlier], "`"+e.Name+"`")
				continue
			}
			first[row], own = s.name, append(own, row)
		}
		fmt.Fprintf(&b, "\n## %s\n", s.name)
		if len(own) > 0 {
			b.WriteString("\n| Name | Value | Default | Description |\n|---|---|---|---|\n" + strings.Join(own, ""))
		}
		for _, earlier := range from {
			fmt.Fprintf(&b, "\nAs in [%s](#%s): %s.\n", earlier, anchor.Replace(earlier), list(shared[earlier]))
		}
	}
	return b.String()
}

// anchor turns a block's name into the fragment of its heading.
var anchor = strings.NewReplacer(" ", "-", ".", "", ":", "")

func optionRow(e *Entry) string {
	value := e.Type.String()
	if len(e.Values) > 0 {
		value = strings.Join(e.Values, ", ")
	}
	if e.holds != nil {
		value = fmt.Sprintf("[block](#%s)", anchor.Replace(e.holds.name))
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", e.Name, cell(value), cell(e.shownDefault()), cell(e.description()))
}

// description is the meaning of a row, followed by a sentence for each of its other facts.
func (e *Entry) description() string {
	sentences := []string{e.Meaning}
	if len(e.scopes) > 0 {
		sentences = append(sentences, "Applies to "+e.scopeName())
	}
	if e.zeroDefaults {
		sentences = append(sentences, "0 selects the default")
	}
	if e.emptyIsUnset {
		sentences = append(sentences, "Empty means unset")
	}
	if e.Reload != 0 {
		sentences = append(sentences, "†") // explained in the introduction
	}
	return strings.Join(sentences, ". ")
}

// legacyPage documents what only configurations of KAAZING Gateway contain.
func legacyPage() string {
	var b strings.Builder
	b.WriteString(legacyIntro)
	for _, s := range sections(true) {
		fmt.Fprintf(&b, "\n## %s\n\n| Name | Status |\n|---|---|\n", s.name)
		for _, e := range s.rows {
			status := e.Status()
			if e.Alias != "" {
				status = "alias of `" + e.Alias + "`"
			}
			fmt.Fprintf(&b, "| `%s` | %s |\n", e.Name, cell(status))
		}
	}
	b.WriteString(javaIntro)
	for _, p := range javaProperties {
		effect := "not needed"
		switch {
		case p.tag != "":
			effect = "default of `" + p.tag + "` in " + p.block.name
		case p.note != "":
			effect = "none: " + p.note
		}
		fmt.Fprintf(&b, "| `%s` | %s |\n", p.name, effect)
	}
	return b.String()
}

func cell(s string) string { return strings.ReplaceAll(s, "|", "\\|") }
