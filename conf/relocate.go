package conf

import (
	"slices"
	"strings"
)

// relocateConnectOptions lets each kz:connect option of a service stand in its properties or in its connect-options:
// the names do not tell which block they belong to.
func (l *loader) relocateConnectOptions() {
	for _, n := range l.root.all("service") {
		t := l.typeOf(n)
		if t == nil || t.properties == nil || !t.may("connect-options") {
			continue
		}
		n.relocate("connect-options", connectBlock, "properties", t.properties)
		n.relocate("properties", t.properties, "connect-options", connectBlock)
	}
}

// relocate moves the kz:connect options that only the other block knows from one child of a service to the other.
func (n *node) relocate(from string, fromBlock *block, to string, toBlock *block) {
	source := n.one(from)
	if source == nil {
		return
	}
	var staying []*node
	for _, c := range source.children {
		if tag := c.tag(); !strings.HasPrefix(tag, "kz:connect.") || fromBlock.row(tag) != nil || toBlock.row(tag) == nil {
			staying = append(staying, c)
			continue
		}
		c.parent = n.ensureBlock(to, source)
		c.parent.children = append(c.parent.children, c)
	}
	source.children = staying
}

// ensureBlock returns a child of a service. A missing one is added in the schema's order, with the position of like.
func (n *node) ensureBlock(tag string, like *node) *node {
	if c := n.one(tag); c != nil {
		return c
	}
	rank := func(tag string) int {
		return slices.IndexFunc(serviceBlock.rows, func(e *Entry) bool { return e.Name == tag })
	}
	at := slices.IndexFunc(n.children, func(c *node) bool { return !c.kz() && rank(c.tag()) > rank(tag) })
	if at < 0 {
		at = len(n.children)
	}
	c := &node{space: n.space, name: tag, pos: like.pos, end: like.end, parent: n}
	n.children = slices.Insert(n.children, at, c)
	return c
}
