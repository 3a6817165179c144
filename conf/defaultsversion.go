package conf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A DefaultsVersion selects the default values of options. The zero value has those of release 1.3.0 and earlier, and
// applies unless a configuration asks for another. A released version never changes.
type DefaultsVersion int

// The versions, oldest first. Each includes the changes of the earlier ones.
const (
	Defaults13 DefaultsVersion = iota
	Defaults14
	Defaults15

	LatestDefaults = Defaults15
)

var defaultsVersions = []string{Defaults13: "1.3", Defaults14: "1.4", Defaults15: "1.5"}

// defaultsAttribute selects the version in a file.
const defaultsAttribute = "kz:defaults"

// String returns the version as it is written.
func (v DefaultsVersion) String() string { return defaultsVersions[v] }

// ParseDefaultsVersion reads a version such as 1.4. The error names the known versions.
func ParseDefaultsVersion(text string) (DefaultsVersion, error) {
	i := slices.Index(defaultsVersions, strings.TrimSpace(text))
	if i < 0 {
		return 0, fmt.Errorf("%q is not a version of the defaults that this release knows; use one of: %s", shown(text), list(defaultsVersions))
	}
	return DefaultsVersion(i), nil
}

// takeDefaultsAttributes removes the kz:defaults attributes of a document element, and keeps them for
// [loader.selectDefaults].
func (l *loader) takeDefaultsAttributes(root *node) {
	attrs := root.attrs
	root.attrs = nil
	for _, a := range attrs {
		if cmp.Or(usualPrefixes[a.Name.Space], a.Name.Space) == KZNamespace && a.Name.Local == "defaults" {
			l.namedVersions = append(l.namedVersions, &node{text: a.Value, pos: root.pos})
		} else {
			root.attrs = append(root.attrs, a)
		}
	}
}

// selectDefaults decides the version of the defaults. A file and those that it includes have one version together.
func (l *loader) selectDefaults() {
	l.version = l.o.Defaults
	var first *node
	for _, n := range l.namedVersions {
		text, ok := l.expandAt(n.text, n.pos, n)
		switch v, err := ParseDefaultsVersion(text); {
		case !ok:
		case err != nil:
			l.errorf(n.pos, "KZ-26", "%s %v", defaultsAttribute, err)
		case first == nil:
			first, l.version = n, v
		case v != l.version:
			l.errorf(n.pos, "KZ-26", "%s is %s here and %s at %s, but one version applies to the whole configuration; remove one", defaultsAttribute, v, l.version, first.pos.from(n.pos))
		}
	}
	if l.o.forceDefaults {
		l.version = l.o.Defaults
	}
	l.cfg.defaults = l.version
	if l.version != Defaults13 { // so that members with different versions are seen to differ
		l.cfg.Settings = append(l.cfg.Settings, Setting{Path: defaultsAttribute, Value: l.version.String(), Line: l.root.pos.Line})
	}
}

// Defaults returns the version of the defaults that the configuration was loaded with.
func (c *Config) Defaults() DefaultsVersion { return c.defaults }

// resemblesDefaults reports whether an unknown element or attribute is probably meant to select a version.
func resemblesDefaults(name string) bool {
	return strings.EqualFold(name, "defaults") || strings.EqualFold(name, "default")
}

var defaultsRemedy = fmt.Sprintf("to select a version of the defaults, write <gateway-config %s=%q>", defaultsAttribute, LatestDefaults)
