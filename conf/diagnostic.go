package conf

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// A Severity tells whether a finding stops the start.
type Severity int

// The severities, in rising order.
const (
	Info    Severity = iota // worth knowing; only the cross-member checks use it
	Warning                 // the start goes on
	Error                   // the start is refused
)

// String gives the word printed in a diagnostic.
func (s Severity) String() string {
	return [...]string{"info", "warning", "error"}[s]
}

// A Pos is a place in a file. Line and Col count from 1; Col counts bytes of
// the text in UTF-8. The zero Line means the file as a whole.
type Pos struct {
	File string
	Line int
	Col  int
}

// String prints file:line:col, or the file alone.
func (p Pos) String() string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Col)
}

// from names p in a message about at.
func (p Pos) from(at Pos) string {
	if p.File == at.File {
		return fmt.Sprintf("line %d", p.Line)
	}
	return fmt.Sprintf("line %d of %s", p.Line, p.File)
}

// A Diagnostic is one finding about a configuration. Text says what was found
// and, after the last semicolon, what to do about it; it holds no password.
type Diagnostic struct {
	Pos
	Rule     string // such as H-1: of config.md §14; KZ-n are ours
	Severity Severity
	Text     string
	More     int // other places of which the same is true
}

// String prints file:line:col: [RULE] severity: text.
func (d Diagnostic) String() string {
	return fmt.Sprintf("%s: [%s] %s: %s", d.Pos, d.Rule, d.Severity, d.Text)
}

// Diagnostics are the findings of one check: in the order of the phases of
// config.md §1, inside one phase in the order of the file.
type Diagnostics []Diagnostic

// Errors gives those that refuse the start.
func (ds Diagnostics) Errors() Diagnostics { return ds.only(Error) }

// Warnings gives those that let it go on, without the notes of [Info].
func (ds Diagnostics) Warnings() Diagnostics { return ds.only(Warning) }

// Skipped counts what the files have and nothing reads: services of types that are not served, and elements and
// attributes without effect.
func (ds Diagnostics) Skipped() (n int) {
	for _, d := range ds {
		if d.Rule == "KZ-4" || d.Rule == "KZ-5" || d.Rule == "KZ-6" {
			n += 1 + d.More
		}
	}
	return n
}

// Failed reports whether there is at least one error.
func (ds Diagnostics) Failed() bool { return len(ds.Errors()) > 0 }

// OnThisHost gives findings of [Config.CheckHost] about a file that may be
// another host's: each says "on this host", none is worse than most.
func (ds Diagnostics) OnThisHost(most Severity) Diagnostics {
	out := slices.Clone(ds)
	for i := range out {
		out[i].Severity = min(out[i].Severity, most)
		out[i].Text = "on this host: " + out[i].Text
	}
	return out
}

func (ds Diagnostics) only(s Severity) Diagnostics {
	var out Diagnostics
	for _, d := range ds {
		if d.Severity == s {
			out = append(out, d)
		}
	}
	return out
}

// String prints one finding per line.
func (ds Diagnostics) String() string {
	var b strings.Builder
	for _, d := range ds {
		b.WriteString(d.String())
		b.WriteByte('\n')
	}
	return b.String()
}

// maxDiagnostics bounds what a hostile file can make us print: of errors, and of all else.
const maxDiagnostics = 500

// A report collects findings.
type report struct {
	file     string
	list     Diagnostics
	given    [2]int         // of errors, and of all else
	dropped  [2]int         // that are not in the list
	repeated map[string]int // by what is said: where it stands in the list
	more     map[int][]Pos  // by that place: where else it holds
}

func (r *report) add(p Pos, rule string, s Severity, format string, args ...any) {
	kind := 1
	if s == Error {
		kind = 0
	}
	if r.given[kind] >= maxDiagnostics {
		r.dropped[kind]++
		return
	}
	r.given[kind]++
	p.File = cmp.Or(p.File, r.file)
	r.list = append(r.list, Diagnostic{Pos: p, Rule: rule, Severity: s, Text: fmt.Sprintf(format, args...)})
}

// warnOnce warns of what may stand in a file many times: the first one comes with the places of the others.
func (r *report) warnOnce(what string, p Pos, rule, format string, args ...any) {
	if r.repeated == nil {
		r.repeated, r.more = make(map[string]int), make(map[int][]Pos)
	}
	if at, ok := r.repeated[what]; ok {
		r.more[at] = append(r.more[at], p)
		return
	}
	r.repeated[what] = len(r.list)
	r.warnf(p, rule, format, args...)
}

// elsewhere lists a few places for a message about another one.
func elsewhere(places []Pos, from Pos) string {
	const most = 3
	var texts []string
	for _, p := range places[:min(len(places), most)] {
		texts = append(texts, p.from(from))
	}
	if more := len(places) - most; more > 0 {
		texts = append(texts, fmt.Sprintf("%d more places", more))
	}
	return " (also at " + list(texts) + ")"
}

// full reports whether more findings would only be counted. Checks of pairs
// stop there.
func (r *report) full() bool { return r.dropped != [2]int{} }

func (r *report) errorf(p Pos, rule, format string, args ...any) {
	r.add(p, rule, Error, format, args...)
}

func (r *report) warnf(p Pos, rule, format string, args ...any) {
	r.add(p, rule, Warning, format, args...)
}

// done closes the list: a cut is said, never silent.
func (r *report) done() Diagnostics {
	for at, places := range r.more {
		if at < len(r.list) {
			d := &r.list[at]
			what, remedy, _ := strings.Cut(d.Text, "; ")
			d.Text, d.More = what+elsewhere(places, d.Pos)+"; "+remedy, len(places)
		}
	}
	for kind, severity := range []Severity{Error, Warning} {
		if n := r.dropped[kind]; n > 0 {
			r.list = append(r.list, Diagnostic{Pos: Pos{File: r.file}, Rule: "X-1", Severity: severity,
				Text: fmt.Sprintf("%d or more further findings are not shown; correct the ones above first", n)})
		}
	}
	return r.list
}

// shown is a value for a message: shortened, control characters escaped.
func shown(s string) string {
	const most = 120
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "..."
	}
	if !strings.ContainsFunc(s, mayNeedEscape) {
		return s
	}
	q := fmt.Sprintf("%q", s)
	return q[1 : len(q)-1]
}

func mayNeedEscape(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }

func abs(path string) string {
	if a, err := filepath.Abs(path); err == nil {
		return a
	}
	return path
}
