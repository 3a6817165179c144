package conf

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
)

// A newDefault replaces the default of a row from one [DefaultsVersion] on.
type newDefault struct {
	since DefaultsVersion
	value string // as it would be written
	when  condition
}

// A condition limits a new default to the services that it suits, so that selecting a version never makes a
// configuration invalid. It sees the new defaults of earlier rows, and none of what the service's checks derive.
type condition struct {
	text  string // follows the version in the reference
	holds func(n *node, s *Service) bool
}

// always is the condition of a default that applies wherever the option has an effect.
var always = condition{holds: func(*node, *Service) bool { return true }}

// since gives the row another default from a version on. Calls go from older versions to newer ones.
func (e Entry) since(v DefaultsVersion, value string, when condition) Entry {
	e.newDefaults = append(slices.Clip(e.newDefaults), newDefault{v, value, when})
	return e
}

// none turns off an option whose value is a name.
const none = "none"

// nameOrNone is the syntax of a name that has a default in some version.
var nameOrNone = &syntax{forms: "a name, or none", parse: func(text string) (any, bool) {
	if text == none {
		return "", true
	}
	return text, text != ""
}}

// A DefaultChange is an option that a configuration does not set, and that has another value than with [Defaults13].
type DefaultChange struct {
	Pos             // of the service, or of the document element
	Service  string // "" for an option of the process
	Option   string
	Old, New string // as they would be written; Old is "" if no value stands for it
}

// String describes the change in one line.
func (c DefaultChange) String() string {
	text := fmt.Sprintf("<%s> is %s", c.Option, c.New)
	if c.Old != "" {
		text += " instead of " + c.Old
	}
	if c.Service != "" {
		text = fmt.Sprintf("service %q: %s", shown(c.Service), text)
	}
	return fmt.Sprintf("%s: %s", c.Pos, text)
}

// An appliedDefault is the compact form of a [DefaultChange]. A configuration has several for each service.
type appliedDefault struct {
	service *Service // nil for an option of the process
	row     *Entry
	value   string
}

// DefaultChanges lists the options whose values the configuration's version of the defaults has changed.
func (c *Config) DefaultChanges() (list []DefaultChange) {
	for _, d := range c.defaultChanges {
		change := DefaultChange{Pos: c.rootPos, Option: d.row.Name, Old: d.row.Default, New: d.value}
		if d.row.syntax == nameOrNone {
			change.Old = cmp.Or(d.row.Default, none)
		}
		if d.service != nil {
			change.Pos, change.Service = d.service.Pos, d.service.Name
		}
		list = append(list, change)
	}
	return list
}

// PreviewDefaults loads a configuration with o.Defaults, even if it names another version, and lists what that changes.
// It returns false if the configuration has errors.
func PreviewDefaults(path string, o Options) ([]DefaultChange, bool) {
	o.forceDefaults = true
	c, _ := Load(path, o)
	if c == nil {
		return nil, false
	}
	return c.DefaultChanges(), true
}

// applyNewDefaults updates a model that [settings.fill] has filled from o. n is the element of the service s, or the
// document element if s is nil.
func (l *loader) applyNewDefaults(n *node, s *Service, o settings, model any) {
	for _, e := range o.block.rows {
		if len(e.newDefaults) == 0 {
			continue
		}
		value, ok := e.newDefaultFor(l.version, n, s)
		if !ok || o.overrides(e.Name) {
			continue
		}
		for _, f := range o.block.fields.byTag[e.Name] {
			f.set(reflect.ValueOf(model).Elem(), value)
		}
		l.cfg.defaultChanges = append(l.cfg.defaultChanges, appliedDefault{s, e, value})
	}
}

// newDefaultFor returns the latest default up to version v that applies to a service.
func (e *Entry) newDefaultFor(v DefaultsVersion, n *node, s *Service) (value string, ok bool) {
	for _, d := range slices.Backward(e.newDefaults) {
		if d.since <= v && d.when.holds(n, s) {
			_, missed := e.missedBy(s)
			return d.value, !missed
		}
	}
	return "", false
}
