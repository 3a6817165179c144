package migrate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// mend takes out what the loader refuses, until it takes the rest, and gives what it says of the
// text at last. A service that could not do what it did is switched off as a whole: without a
// login, an address or a protocol that it had it would be another one.
func (d *draft) mend(file string) (*conf.Config, conf.Diagnostics) {
	for {
		cfg, found := d.load(file)
		if !found.Failed() || !d.change(func(doc *element, e *edits) { d.takeOut(doc, e, found.Errors()) }) {
			return cfg, found
		}
	}
}

// outside are rules about what a file needs around it, and those that an operator has to decide:
// nothing in the text is wrong, or nobody else can tell what is right.
var outside = []string{
	"A-1", "X-1", "X-2", "D-1", "D-2", "U-8", "T-2", "T-3", "T-4", "T-5", "T-6", "T-11",
	"H-1", "H-2", "H-3", "H-4", "KZ-15", "KZ-16", "KZ-17", "KZ-18", "KZ-19", "KZ-20",
}

func (d *draft) takeOut(doc *element, e *edits, faults conf.Diagnostics) {
	done := make(map[*element]bool)
	for _, f := range faults {
		if f.Pos.Line == 0 || slices.Contains(outside, f.Rule) {
			continue
		}
		x := doc.at(offset(d.text, f.Pos))
		path := x.path()
		if len(path) < 2 {
			continue
		}
		kind, what, remedy := refusal(f, x)
		switch block := path[1]; {
		case done[block]:
		case block.name == "service":
			done[block] = true
			d.switchOff(kind, e, block, what, remedy)
		case block.name == "security" && len(path) > 2 && path[2].name == "realm":
			if realm := path[2]; !done[realm] {
				done[realm] = true
				d.switchOffRealm(doc, e, realm, kind, what, remedy, done)
			}
		case block.name == "cluster" && len(path) > 2 && !done[path[2]]:
			done[path[2]] = true
			e.disable(path[2], what+":")
			d.say(Look, path[2], what, remedy)
		}
	}
}

// path lists the elements from the document element down to e.
func (e *element) path() (list []*element) {
	for ; e != nil; e = e.parent {
		list = append(list, e)
	}
	slices.Reverse(list)
	return list
}

// switchOff makes a comment of a service. When its type is gone, that is all there is to say.
func (d *draft) switchOff(k Kind, e *edits, s *element, what, remedy string) {
	if w, instead, gone := counterpart(typeOf(s)); gone {
		k, what, remedy = Gone, w, instead
	}
	e.disable(s, "disabled by kzfast migrate: "+what)
	d.say(k, s, "service "+cmp.Or(s.value("name"), s.value("type"))+" is disabled: "+what, remedy)
}

// switchOffRealm makes comments of a realm and of the services that ask for a login there.
func (d *draft) switchOffRealm(doc *element, e *edits, realm *element, k Kind, what, remedy string, done map[*element]bool) {
	name := realm.value("name")
	e.disable(realm, "disabled by kzfast migrate: "+what)
	d.say(k, realm, "realm "+name+" is disabled: "+what, remedy)
	for _, s := range doc.all("service") {
		if s.value("realm-name") == name && !done[s] {
			done[s] = true
			d.switchOff(Look, e, s, "nobody can log in to realm "+name, "uncomment it once the realm is fixed")
		}
	}
}

// refusal says why an element is taken out. It is gone when something else takes its place; else
// somebody can mend it.
func refusal(f conf.Diagnostic, x *element) (k Kind, what, remedy string) {
	for _, r := range refusals {
		if r.rule == f.Rule && (strings.HasPrefix(x.name, r.begins) || strings.HasPrefix(x.text, r.begins)) {
			return Gone, r.what, r.instead
		}
	}
	what, remedy = reason(f)
	if label, rest, ok := strings.Cut(what, `": `); ok && strings.HasPrefix(label, `service "`) {
		what = rest // the finding begins with its name
	}
	return Look, what, remedy
}

// reason splits what the loader says into the fault and its remedy.
func reason(f conf.Diagnostic) (what, remedy string) {
	what, remedy, _ = strings.CutLast(f.Text, "; ")
	return what, remedy
}
