package conf

import (
	"slices"
	"strings"
)

// relocateOptions lets our options stand in the properties of a service or in its accept-options, and the kz:connect
// options in its properties or its connect-options: the names do not tell which block they belong to.
func (l *loader) relocateOptions() {
	for _, n := range slices.Concat(l.root.all("service"), l.root.all(poolTag)) {
		t := l.typeOf(n)
		if t == nil || t.properties == nil {
			continue
		}
		if t.may("connect-options") {
			n.relocate(isConnectOption, "connect-options", connectBlock, "properties", t.properties)
			n.relocate(isConnectOption, "properties", t.properties, "connect-options", connectBlock)
		}
		if t.may("accept-options") {
			n.relocate(hasOneSide, "accept-options", acceptBlock, "properties", t.properties)
			n.relocate(hasOneSide, "properties", t.properties, "accept-options", acceptBlock)
		}
	}
}

func isConnectOption(tag string) bool { return strings.HasPrefix(tag, "kz:connect.") }

// hasOneSide reports whether an option of ours cannot be meant for backend connections.
func hasOneSide(tag string) bool {
	return strings.HasPrefix(tag, "kz:") && connectBlock.row(tag) == nil
}

// relocate moves the options that may move, and that only the other block knows, from one child of a service to the
// other.
func (n *node) relocate(mayMove func(tag string) bool, from string, fromBlock *block, to string, toBlock *block) {
	source := n.one(from)
	if source == nil {
		return
	}
	var staying []*node
	for _, c := range source.children {
		if tag := c.tag(); !mayMove(tag) || fromBlock.row(tag) != nil || toBlock.row(tag) == nil {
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
	c := &node{space: like.space, name: tag, pos: like.pos, end: like.end, parent: n}
	n.children = slices.Insert(n.children, at, c)
	return c
}
