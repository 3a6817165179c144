package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// A Report says what becomes of the files.
type Report struct {
	Files      []*File
	Findings   []Finding // the most important first; what several files have in common stands once
	Checklists []Checklist
}

func newReport(files []*File, r conf.Resolver) *Report {
	p := &Report{Files: files}
	var members []*conf.Config
	var found conf.Diagnostics
	for _, f := range files {
		for _, x := range f.findings {
			p.add(x)
		}
		if f.cfg != nil {
			members = append(members, f.cfg)
			found = append(found, f.found...)
		}
	}
	if len(files) > 1 { // what another member has counts
		found = slices.DeleteFunc(found, func(d conf.Diagnostic) bool { return d.Rule == "H-1" })
	}
	together := p.shorten(conf.CheckMembers(members, r))
	for _, d := range together {
		if what, remedy := reason(d); d.Severity > conf.Info && d.Rule != "M-10" { // which is in the checklist
			p.add(Finding{Look, []conf.Pos{d.Pos}, what, remedy})
		} else if d.Rule == "M-9" { // some members may only serve
			p.add(Finding{Advice, []conf.Pos{d.Pos}, d.Text, ""})
		}
	}
	p.deserted(files)
	for _, x := range p.Findings {
		slices.SortStableFunc(x.At, byPlace)
	}
	slices.SortStableFunc(p.Findings, func(a, b Finding) int { return cmp.Or(int(a.Kind-b.Kind), byPlace(a.At[0], b.At[0])) })
	p.Checklists = tick(members, append(found, together...), r != nil)
	return p
}

// shorten gives files the names that the user knows.
func (p *Report) shorten(found conf.Diagnostics) conf.Diagnostics {
	for _, f := range p.Files {
		for i := range found {
			if d := &found[i]; f.cfg != nil {
				d.File = strings.ReplaceAll(d.File, f.cfg.File, f.Target)
				d.Text = strings.ReplaceAll(d.Text, f.cfg.File, f.Target)
			}
		}
	}
	return found
}

func byPlace(a, b conf.Pos) int {
	return cmp.Or(strings.Compare(a.File, b.File), a.Line-b.Line)
}

// add joins findings that say the same of several places.
func (p *Report) add(x Finding) {
	for i := range p.Findings {
		if y := &p.Findings[i]; y.Kind == x.Kind && y.What == x.What && y.Remedy == x.Remedy {
			y.At = append(y.At, x.At...)
			return
		}
	}
	p.Findings = append(p.Findings, x)
}

// deserted finds balancers behind which no member has a service left. They do not count as running.
func (p *Report) deserted(files []*File) {
	started := make(map[conf.URI]bool) // by balancer URI that services name
	for _, f := range files {
		for _, s := range f.services() {
			for _, u := range s.Balances {
				started[u] = started[u] || s.Tolerated == ""
			}
		}
	}
	for _, f := range files {
		for _, s := range f.services() {
			serves := func(a *conf.Accept) bool {
				running, named := started[a.URI]
				return running || !named && len(files) == 1 // another member may have the service
			}
			if s.Type == "balancer" && !slices.ContainsFunc(s.Accepts, serves) {
				p.add(Finding{Gone, []conf.Pos{s.Pos}, "balancer " + s.Name + " has no targets: no service behind it is started", "the service that replaces them, with the same <balance>"})
				f.Running = slices.DeleteFunc(f.Running, func(name string) bool { return name == s.Name })
			}
		}
	}
}

func (f *File) services() []*conf.Service {
	if f.cfg == nil {
		return nil
	}
	return f.cfg.Services
}

func (p *Report) of(k Kind) (list []Finding) {
	for _, x := range p.Findings {
		if x.Kind == k {
			list = append(list, x)
		}
	}
	return list
}

// Worst is the kind of the most important finding; Same when there is none.
func (p *Report) Worst() Kind {
	if len(p.Findings) == 0 {
		return Same
	}
	return p.Findings[0].Kind
}

// Places lists positions as file:line, lines of one file together.
func (x Finding) Places() string {
	var b strings.Builder
	for i, p := range x.At {
		switch {
		case p.Line == 0:
			b.WriteString(", " + p.File)
		case i > 0 && x.At[i-1].File == p.File:
			fmt.Fprintf(&b, ",%d", p.Line)
		default:
			fmt.Fprintf(&b, ", %s:%d", p.File, p.Line)
		}
	}
	return strings.TrimPrefix(b.String(), ", ")
}
