package conf

import (
	"slices"
	"strconv"
)

// settings are the simple elements of a block by canonical tag, over the
// defaults of the registry.
type settings struct {
	block *block
	nodes []*node // one for each tag; a block has so few that a map would be slower, and is read many times for each service
}

// settingsOf reads blocks in rising precedence; nil blocks are skipped.
func settingsOf(b *block, from ...*node) settings {
	s := settings{block: b}
	for _, n := range from {
		if n == nil {
			continue
		}
		for _, c := range n.children {
			if c.entry == nil || c.bad {
				continue
			}
			if i := s.index(c.entry.canonical()); i >= 0 {
				s.nodes[i] = c
			} else {
				s.nodes = append(s.nodes, c)
			}
		}
	}
	return s
}

func (s settings) index(tag string) int {
	return slices.IndexFunc(s.nodes, func(n *node) bool { return n.entry.canonical() == tag })
}

// node returns the element of an option, or nil if it is not written.
func (s settings) node(tag string) *node {
	if i := s.index(tag); i >= 0 {
		return s.nodes[i]
	}
	return nil
}

// tags returns the sorted tags of the options that are written.
func (s settings) tags() []string {
	tags := make([]string, len(s.nodes))
	for i, n := range s.nodes {
		tags[i] = n.entry.canonical()
	}
	slices.Sort(tags)
	return tags
}

func (s settings) has(tag string) bool { return s.index(tag) >= 0 }

func (s settings) text(tag string) string {
	if n := s.node(tag); n != nil {
		return n.text
	}
	if e := s.block.row(tag); e != nil {
		return e.Default
	}
	return ""
}

func (s settings) integer(tag string) int {
	n, _ := strconv.Atoi(s.text(tag))
	return n
}

// value is what an option stands for by the type of its row; nil when it is not written.
func (s settings) value(tag string) any {
	if !s.has(tag) {
		return nil
	}
	v, _ := s.block.row(tag).parse(s.text(tag))
	return v
}

// pos is where a setting stands, for messages; the zero Pos for a default.
func (s settings) pos(tag string) Pos {
	if n := s.node(tag); n != nil {
		return n.pos
	}
	return Pos{}
}
