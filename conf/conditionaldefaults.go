package conf

import (
	"reflect"
	"slices"
)

// A conditionalDefault replaces the default of a row for the services that it suits.
type conditionalDefault struct {
	value string // as it would be written
	condition
}

// A condition limits a default to the services that it suits, so that a default never makes a configuration invalid.
// It sees the defaults of earlier rows, and none of what the service's checks derive.
type condition struct {
	text  string // follows the value in the reference
	holds func(n *node, s *Service) bool
}

// when gives the row another default for the services in its scope that meet a condition. Of several that
// suit a service, the last counts.
func (e Entry) when(value string, c condition) Entry {
	e.conditional = append(slices.Clip(e.conditional), conditionalDefault{value, c})
	return e
}

// inKaazingFiles gives the row KAAZING Gateway's value as its only default in a [KaazingFile]. "" leaves it unset.
func (e Entry) inKaazingFiles(value string) Entry { e.original = &value; return e }

// none turns off an option whose value is a name.
const none = "none"

// nameOrNone is the syntax of a name that has a default.
var nameOrNone = &syntax{forms: "a name, or none", parse: func(text string) (any, bool) {
	if text == none {
		return "", true
	}
	return text, text != ""
}}

// applyDefaults updates a model that [settings.fill] has filled from o, with the defaults that depend on the kind of
// file or on the service. n is the element of the service s, or the document element if s is nil.
func (l *loader) applyDefaults(n *node, s *Service, o settings, model any) {
	to := reflect.ValueOf(model).Elem()
	for _, e := range o.block.rows {
		value := e.defaultFor(l.kind, n, s)
		if value == e.Default || o.overrides(e.Name) {
			continue
		}
		for _, f := range o.block.fields.byTag[e.Name] {
			to.FieldByIndex(f.index).SetZero()
			f.set(to, value)
		}
	}
}

// defaultFor returns the default of a row for a service, as it would be written.
func (e *Entry) defaultFor(k Kind, n *node, s *Service) string {
	if k == KaazingFile && e.original != nil {
		return *e.original
	}
	for _, c := range slices.Backward(e.conditional) {
		if !c.holds(n, s) {
			continue
		}
		if _, missed := e.missedBy(s); !missed {
			return c.value
		}
	}
	return e.Default
}
