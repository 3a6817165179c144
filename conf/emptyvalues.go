package conf

import "slices"

// unsetIfEmpty lets an empty value, as from ${NAME:-}, stand for an absent element. It is for options that have no word
// for that. An option that restricts clients must not have it, or a forgotten variable would lift the restriction.
func (e Entry) unsetIfEmpty() Entry {
	e.emptyIsUnset = true
	return e
}

// dropUnset removes the children of n whose empty value means unset.
func (l *loader) dropUnset(n *node, b *block) {
	n.children = slices.DeleteFunc(n.children, func(c *node) bool {
		if c.text != "" || len(c.children) > 0 || c.bad {
			return false
		}
		e, _ := l.rowOf(b, c)
		return e != nil && e.emptyIsUnset
	})
}
