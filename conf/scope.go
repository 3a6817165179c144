package conf

import (
	"cmp"
	"slices"
	"strings"
)

// A scope is a set of services. An option has an effect only on those that are in all the scopes of its row.
type scope struct {
	name     string // completes "Applies to", in Markdown
	includes func(*Service) bool
	warning  string // follows "has no effect", where a remedy is better than removing the option
}

// on says where an option has an effect. Anywhere else it causes a warning, never an error.
func (e Entry) on(scopes ...scope) Entry {
	e.scopes = append(slices.Clip(e.scopes), scopes...)
	return e
}

// or returns the services that are in any of the scopes.
func (c scope) or(others ...scope) scope {
	name, all := c.name, append([]scope{c}, others...)
	for i, other := range others {
		if name += ", "; i == len(others)-1 {
			name += "and "
		}
		name += "to " + other.name
	}
	return scope{name: name, includes: func(s *Service) bool {
		return slices.ContainsFunc(all, func(c scope) bool { return c.includes(s) })
	}}
}

// missedBy returns the last scope of a row that a service is not in.
func (e *Entry) missedBy(s *Service) (_ scope, missed bool) {
	for _, c := range slices.Backward(e.scopes) {
		if !c.includes(s) {
			return c, true
		}
	}
	return scope{}, false
}

// affects reports whether a service is in all scopes of a row.
func (e *Entry) affects(s *Service) bool {
	_, missed := e.missedBy(s)
	return !missed
}

// scopeName completes "Applies to" for a row.
func (e *Entry) scopeName() string {
	name := e.scopes[0].name
	for _, c := range e.scopes[1:] {
		name += " (and only to " + c.name + ")"
	}
	return name
}

// outOfScope completes "has no effect" for a row.
func (e *Entry) outOfScope() string {
	return ": it applies only to " + strings.ReplaceAll(e.scopeName(), "`", "") + "; remove it"
}

// checkScopes warns of the options that a service sets itself and that have no effect on it.
func (l *loader) checkScopes(n *node, s *Service) {
	if s.Tolerated != "" || l.failedIn(n) || len(s.Accepts) == 0 { // what is left of the service would mislead
		return
	}
	blocks := []settings{settingsOf(serviceBlock, n), settingsOf(acceptBlock, n.one("accept-options"))}
	if t := l.typeOf(n); t.properties != nil {
		blocks = append(blocks, settingsOf(t.properties, n.one("properties")))
	}
	for _, o := range append(blocks, settingsOf(connectBlock, n.one("connect-options"))) {
		inherited := settingsOf(o.block, l.defaults.one(o.block.name))
		for _, c := range o.inOrder() {
			tag := c.entry.canonical()
			lifts := inherited.has(tag) && isUnlimited(c.text)
			if missed, ok := c.entry.missedBy(s); ok && !lifts && !l.reported(c.pos) {
				l.warnOutOfScope(n, c, cmp.Or(missed.warning, c.entry.outOfScope()))
			}
		}
	}
}

// warnOutOfScope sums up repetitions once there are many warnings, to leave room in the list for other findings.
func (l *loader) warnOutOfScope(n, c *node, why string) {
	text := "<" + c.tag() + "> has no effect" + why
	if len(l.list) < maxDiagnostics/2 {
		l.warnf(c.pos, "KZ-16", "%s: %s", l.service(n), text)
	} else {
		l.warnOnce(text, c.pos, "KZ-16", "%s: %s", l.service(n), text)
	}
}

// checkScopesOfDefaults warns of the options in service-defaults that have an effect on no service.
func (l *loader) checkScopesOfDefaults() {
	running := slices.DeleteFunc(slices.Clone(l.cfg.Services), func(s *Service) bool { return s.Tolerated != "" })
	if l.list.Failed() || len(running) == 0 {
		return
	}
	for _, b := range []*block{acceptBlock, connectBlock} {
		for _, c := range settingsOf(b, l.defaults.one(b.name)).inOrder() {
			if !slices.ContainsFunc(running, c.entry.affects) && !l.reported(c.pos) {
				l.warnf(c.pos, "KZ-16", "<%s> of <service-defaults> has no effect on any service%s", c.tag(), c.entry.outOfScope())
			}
		}
	}
}

// inOrder returns the elements as they stand in the file.
func (s settings) inOrder() []*node {
	list := slices.Clone(s.nodes)
	slices.SortFunc(list, func(a, b *node) int {
		return cmp.Or(strings.Compare(a.pos.File, b.pos.File), a.pos.Line-b.pos.Line, a.pos.Col-b.pos.Col)
	})
	return list
}

// failedIn reports whether an error has been found inside an element.
func (r *report) failedIn(n *node) bool {
	return slices.ContainsFunc(r.list, func(d Diagnostic) bool { return d.Severity == Error && n.holds(d.Pos) })
}

// reported reports whether a more specific check has said something about the element at p.
func (r *report) reported(p Pos) bool {
	return slices.ContainsFunc(r.list, func(d Diagnostic) bool { return d.Pos == p })
}
