// Package migrate turns configurations of KAAZING Gateway, of any release, into configurations for
// kzfast, and says what somebody has to know about it.
//
// It edits the text at places that it finds by the position of elements, so that comments, order
// and indentation stay. It never reads or writes the file itself; what the file means is asked of
// package conf, before and after.
//
//	text ── modernize (before 2012) ──▶ translate (to 2016/06) ──▶ mend (what conf refuses) ──▶ new text
//	              │                           │                        │                          │
//	              └────────────── notes, which move with the text ─────┴── findings of conf ──▶ Report
package migrate

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// A Source is a file to migrate.
type Source struct {
	Name   string // as the user gave it
	Target string // of the new file: positions name it, and relative paths start there; "": see [File]
	Text   []byte
}

// A File is a migrated file. Its Target is that of the Source. Where that has none it is the
// name with .new, as at KAAZING Gateway, or the old file itself when nothing has to change.
type File struct {
	Source
	From     string   // its namespace: 2014/09, excalibur
	New      string   // the new text, in UTF-8; "" when the old one could not be read
	Services int      // that the old one has
	Running  []string // those that run as before

	alone    bool // no other file was given
	cfg      *conf.Config
	found    conf.Diagnostics
	findings []Finding
}

// A Kind of finding. The most important comes first.
type Kind int

// The kinds.
const (
	Broken Kind = iota // the gateway does not start until somebody has mended it
	Gone               // has no counterpart; the remedy says what to use instead
	Look               // works in another way; somebody should look at it
	Advice             // works as before, and could be better
	Same               // is written in another way and means the same
)

// A Finding is something to know about the new files.
type Finding struct {
	Kind   Kind
	At     []conf.Pos
	What   string
	Remedy string // "" when there is nothing to do
}

// Run migrates the files of one gateway, or of all members of a cluster. Name servers are asked where
// the names of balancers lead.
func Run(sources []Source, o conf.Options) *Report { return run(sources, o, conf.SystemResolver{}) }

func run(sources []Source, o conf.Options, r conf.Resolver) *Report {
	var files []*File
	for _, s := range sources {
		files = append(files, migrate(s, len(sources) == 1, o))
	}
	return newReport(files, r)
}

func migrate(s Source, alone bool, o conf.Options) *File {
	f := &File{Source: s, alone: alone}
	text, err := conf.UTF8(s.Text)
	if err != nil {
		f.add(Broken, conf.Pos{File: s.Name}, err.Error(), "")
		return f
	}
	if !bytes.Contains(text, []byte("\n")) { // lines end as on an old Macintosh
		text = fileutil.Lines(text)
	}
	doc, err := parse(string(text))
	if err == nil && doc.space == "" && doc.name == "gateway-config" {
		f.add(Broken, conf.Pos{File: s.Name}, "the file has no namespace, so it is not from KAAZING Gateway", "kzfast reads it as it is: validate it with 'kzfast check'")
		return f
	}
	if err != nil || !conf.RetiredNamespace(doc.space) && unknown(doc) {
		_, found := conf.Parse(s.Name, s.Text, o)
		for _, x := range found.Errors() {
			f.judge(x, nil)
		}
		return f
	}
	f.From, f.Services = release(doc.space), len(doc.all("service"))
	f.Target = cmp.Or(s.Target, s.Name+".new")
	d := newDraft(declareUTF8(string(text)), o)
	if doc.includes() {
		d.say(Advice, doc, "left as it is: the file includes others, and all need the same namespace", "join the files, and migrate the result")
	} else {
		d.modernize()
		d.translate(f.Target)
	}
	f.cfg, f.found = d.mend(f.Target)
	if s.Target == "" && d.text == string(s.Text) {
		f.Target = s.Name
		f.cfg, f.found = d.mend(f.Target)
	}
	f.New = d.text
	for _, n := range d.notes {
		f.add(n.kind, position(f.Target, d.text, n.offset), n.what, n.remedy)
	}
	doc, _ = parse(f.New)
	for i, x := range f.found {
		f.found[i].Text = d.asWritten(x.Text)
		f.judge(f.found[i], doc)
	}
	if f.cfg != nil {
		for _, s := range f.cfg.Services {
			if s.Tolerated == "" && s.Type != conf.ReverseType {
				f.Running = append(f.Running, s.Name)
			}
		}
	}
	return f
}

func unknown(doc *element) bool {
	_, ok := conf.ParseNamespace(doc.space)
	return !ok || doc.name != "gateway-config"
}

// release is the part of a namespace that tells it from others.
func release(space string) string {
	if ns, ok := conf.ParseNamespace(space); ok {
		return ns.String()
	}
	return strings.ToLower(space[strings.LastIndexByte(space, '/')+1:])
}

func (e *element) includes() bool {
	return slices.ContainsFunc(e.everything(), func(x *element) bool { return strings.HasSuffix(x.space, "/XInclude") })
}

var encoding = regexp.MustCompile(`^(<\?xml[^>]*\sencoding\s*=\s*)(?:"[^"]*"|'[^']*')`)

// declareUTF8 corrects the XML declaration of a text that was converted.
func declareUTF8(text string) string {
	if m := encoding.FindString(text); m == "" || strings.Contains(strings.ToLower(m), "utf-8") {
		return text
	}
	return encoding.ReplaceAllString(text, `${1}"UTF-8"`)
}

func (f *File) add(k Kind, at conf.Pos, what, remedy string) {
	f.findings = append(f.findings, Finding{k, []conf.Pos{at}, what, remedy})
}

// harmless are elements without effect that nobody misses.
var harmless = []string{
	"user-principal-class", "debug", "filename", "authorization-mode", "authorization-timeout", "internal.maximum.transferred.bytes", "tcp.bind",
	"virtual.host",
}

var tag = regexp.MustCompile(`<([^<> ]+)>`)

// judge sorts what the loader says of the new file. What has nothing to do with the move is left
// to 'kzfast check', weak passwords too: others read the report.
func (f *File) judge(d conf.Diagnostic, doc *element) {
	what, remedy := reason(d)
	switch {
	case d.Severity == conf.Error:
		f.add(Broken, d.Pos, what, remedy)
	case d.Rule == "KZ-4":
		s := doc.at(offset(f.New, d.Pos)).path()[1]
		kind := Gone
		if typeOf(s) == "update.check" {
			kind = Advice
		}
		if k, instead, gone := counterpart(typeOf(s)); gone {
			f.add(kind, d.Pos, "service "+s.value("name")+" is not started: "+k, instead)
		}
	case d.Rule == "KZ-5":
		m := tag.FindStringSubmatch(d.Text)
		if !strings.Contains(d.Text, "inside <properties>") && (m == nil || !slices.Contains(harmless, m[1])) {
			f.add(Look, d.Pos, what, remedy)
		}
	case d.Rule == "KZ-18":
		f.add(Advice, d.Pos, "the cluster has no key: any host that reaches its port can join and receive clients", "run 'kzfast keys --make FILE' and follow its instructions")
	case !f.alone && (d.Rule == "H-1" || d.Rule == "H-2"): // what another member has counts
	case d.Rule == "KZ-10" && strings.Contains(d.Text, "not started"), d.Rule == "E-9", d.Rule == "KZ-13", d.Rule == "KZ-23":
		f.add(Look, d.Pos, what, remedy)
	case d.Rule == "KZ-11" && strings.Contains(d.Text, "protects no service"):
	case strings.HasPrefix(d.Rule, "H-"), d.Rule == "KZ-10", d.Rule == "KZ-11", d.Rule == "KZ-24":
		f.add(Advice, d.Pos, what, remedy)
	}
}
