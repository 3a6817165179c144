package migrate

import (
	"encoding/xml"
	"fmt"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// translate writes a file of an older namespace in the current one, so that it means what it
// did (config.md §2.3).
func (d *draft) translate(file string) {
	cfg, _ := d.load(file) // nil when the loader refuses something in it
	d.change(func(doc *element, e *edits) {
		old, known := conf.ParseNamespace(doc.space)
		if !known {
			return
		}
		setNamespace(doc, e, conf.NS201606.URI())
		for i, s := range doc.all("service") {
			kind := typeOf(s)
			if cfg != nil && i < len(cfg.Services) {
				kind = cfg.Services[i].Type // with its parameters expanded, and as it is called today
			}
			if old <= conf.NS201209 {
				kind = d.rename2012(e, s, kind)
			}
			if old <= conf.NS201208 {
				d.nameService(e, s, kind, i)
			}
			if kind == "directory" {
				d.translateDirectory(e, s, old)
			}
			if old < conf.NS201606 && kind != "management.jmx" { // whose realm is that of the operators
				d.keepOpen(e, s, kind)
			}
		}
		if mode := doc.one("cluster").one("mode"); mode != nil && old <= conf.NS201209 {
			d.say(Same, doc.one("cluster"), "<mode> left out: members of a cluster are equal", "")
			e.remove(mode)
		}
	})
}

// typeOf returns the type of a service, which may be written in any case.
func typeOf(s *element) string { return strings.ToLower(s.value("type")) }

// setNamespace gives all elements of the document's namespace another one.
func setNamespace(doc *element, e *edits, uri string) {
	for _, x := range doc.everything() {
		for _, n := range x.namespaces {
			if strings.EqualFold(n.space, doc.space) && n.space != uri {
				e.replace(n.span, uri)
			}
		}
	}
}

// rename2012 gives names of 2012 those of today, and returns that of the type.
func (d *draft) rename2012(e *edits, s *element, kind string) string {
	t := s.one("type")
	if t == nil {
		return kind
	}
	if name, ok := conf.RenamedTypes[typeOf(s)]; ok {
		d.say(Same, t, fmt.Sprintf("type %s is called %s", t.text, name), "")
		e.replace(span{t.body, t.tail}, name)
		kind = name
	}
	for _, c := range s.all("auth-constraint") {
		d.say(Same, c, "<auth-constraint> is called <authorization-constraint>", "")
		e.rename(c, "authorization-constraint")
	}
	return kind
}

// nameService gives a service that has no name the one that kzfast would give it.
func (d *draft) nameService(e *edits, s *element, kind string, i int) {
	if s.one("name") != nil || len(s.children) == 0 {
		return
	}
	d.say(Same, s, "the service had no name; give it a better one if you like", "")
	e.before(s.children[0], fmt.Sprintf("<name>%s-%d</name>", escape(kind), i+1))
}

func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder takes everything
	return b.String()
}

// translateDirectory writes out what older files had without saying: browsers ask each time
// whether a file has changed.
func (d *draft) translateDirectory(e *edits, s *element, old conf.Namespace) {
	p := s.one("properties")
	if links := p.one("symbolic-links"); links != nil {
		e.replace(span{links.start, links.body}, `<kz:symbolic-links xmlns:kz="`+conf.KZNamespace+`">`)
		e.replace(span{links.tail, links.end}, "</kz:symbolic-links>")
		d.say(Same, links, "<symbolic-links> is called <kz:symbolic-links>", "")
	}
	if old > conf.NS201409 || p == nil || len(p.children) == 0 {
		return
	}
	lines := []string{"<location>", "\t<patterns>**/*</patterns>", "\t<cache-control>max-age=0</cache-control>", "</location>"}
	if first := p.one("location"); first != nil {
		e.before(first, lines...)
	} else {
		e.after(p.children[len(p.children)-1], lines...)
	}
	d.say(Same, p, "<location> with max-age=0 added: it was implicit in older files", "")
}

// keepOpen keeps a service open to everybody whose realm had no force.
func (d *draft) keepOpen(e *edits, s *element, kind string) {
	realm := s.one("realm-name")
	if realm == nil || s.one("authorization-constraint") != nil || s.one("auth-constraint") != nil {
		return
	}
	e.disable(realm, "had no effect without an authorization-constraint:")
	if _, _, gone := counterpart(kind); !gone {
		d.say(Advice, realm, "open to everybody: the <realm-name> of the service has no effect without an <authorization-constraint>", "uncomment it to require a login")
	}
}
