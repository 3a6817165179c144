package conf

import (
	"cmp"
	"fmt"
	"strings"
)

// A Kind says for which gateway a configuration was written. The few options whose defaults would break an existing
// deployment of KAAZING Gateway keep the original's value in its files: see [Entry.inKaazingFiles].
type Kind int

// The kinds. A file is KAAZING's if it has one of KAAZING's namespaces, unless kz:defaults or [Options.Kind] chooses.
const (
	KzfastFile Kind = iota + 1
	KaazingFile
)

// kindAttribute chooses the kind in a file.
const kindAttribute = "kz:defaults"

// String returns the name of the kind in messages.
func (k Kind) String() string {
	return [...]string{KzfastFile: "kzfast file", KaazingFile: "KAAZING file"}[k]
}

// Summary returns the name of the kind, and for a KAAZING file what follows from it.
func (k Kind) Summary() string {
	if k == KaazingFile {
		return k.String() + ", so ten options keep that gateway's defaults (docs/reference/kaazing.md#two-kinds-of-file)"
	}
	return k.String()
}

// ParseKind reads a value of kz:defaults, of --defaults or of KZFAST_DEFAULTS.
func ParseKind(text string) (Kind, error) {
	switch strings.TrimSpace(text) {
	case "1.3":
		return KaazingFile, nil
	case "1.4", "1.5":
		return KzfastFile, nil
	}
	return 0, fmt.Errorf("%q names no kind of file; remove it, or write 1.5 for a kzfast file or 1.3 for a KAAZING file", shown(text))
}

// takeKindAttributes removes the kz:defaults attributes of a document element, and keeps them for [loader.selectKind].
func (l *loader) takeKindAttributes(root *node) {
	attrs := root.attrs
	root.attrs = nil
	for _, a := range attrs {
		if cmp.Or(usualPrefixes[a.Name.Space], a.Name.Space) == KZNamespace && a.Name.Local == "defaults" {
			l.namedKinds = append(l.namedKinds, &node{text: a.Value, pos: root.pos})
		} else {
			root.attrs = append(root.attrs, a)
		}
	}
}

// selectKind decides the kind, which a file shares with those that it includes.
func (l *loader) selectKind() {
	l.kind = KaazingFile
	if l.cfg.Bare {
		l.kind = KzfastFile
	}
	l.kind = cmp.Or(l.o.Kind, l.kind)
	var first *node
	for _, n := range l.namedKinds {
		text, ok := l.expandAt(n.text, n.pos, n)
		switch k, err := ParseKind(text); {
		case !ok:
		case err != nil:
			l.errorf(n.pos, "KZ-26", "%s %v", kindAttribute, err)
		case first == nil:
			first, l.kind = n, k
		case k != l.kind:
			l.errorf(n.pos, "KZ-26", "%s chooses a %s here and a %s at %s, but a configuration has one kind; remove one", kindAttribute, k, l.kind, first.pos.from(n.pos))
		}
	}
	l.cfg.kind = l.kind
	if l.kind == KzfastFile { // so that members with files of different kinds are seen to differ
		setting := Setting{Path: kindAttribute, Value: "1.5"}
		if first != nil {
			setting.Line = l.root.pos.Line
		}
		l.cfg.Settings = append(l.cfg.Settings, setting)
	}
}

// Kind returns the kind of the configuration.
func (c *Config) Kind() Kind { return c.kind }

// resemblesDefaults reports whether an unknown element or attribute is probably meant to choose the kind.
func resemblesDefaults(name string) bool {
	return strings.EqualFold(name, "defaults") || strings.EqualFold(name, "default")
}

const kindRemedy = `to give a file with a KAAZING namespace all of kzfast's defaults, write <gateway-config ` + kindAttribute + `="1.5">`
