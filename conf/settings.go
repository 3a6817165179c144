package conf

import "strconv"

// settings are the simple elements of a block by canonical tag, over the
// defaults of the registry.
type settings struct {
	block *block
	nodes map[string]*node // nil if there are none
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
			if s.nodes == nil {
				s.nodes = make(map[string]*node)
			}
			s.nodes[c.entry.canonical()] = c
		}
	}
	return s
}

func (s settings) has(tag string) bool { return s.nodes[tag] != nil }

func (s settings) text(tag string) string {
	if n := s.nodes[tag]; n != nil {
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
	if n := s.nodes[tag]; n != nil {
		return n.pos
	}
	return Pos{}
}
