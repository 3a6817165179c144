package conf

import (
	"reflect"
	"slices"
	"strconv"
	"time"
)

// settings are the simple elements of a block by canonical tag, over the
// defaults of the registry.
type settings struct {
	block *block
	nodes map[string]*node
}

// settingsOf reads blocks in rising precedence; nil blocks are skipped.
func settingsOf(b *block, from ...*node) settings {
	s := settings{b, make(map[string]*node)}
	for _, n := range from {
		if n == nil {
			continue
		}
		for _, c := range n.children {
			if c.entry != nil && !c.bad {
				s.nodes[c.entry.canonical()] = c
			}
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

// valueOf returns the value of an option, or its default. It is zero if there is neither.
func valueOf[T any](s settings, tag string) T {
	v, _ := s.block.row(tag).parse(s.text(tag))
	value, _ := v.(T)
	return value
}

func (s settings) interval(tag string) time.Duration {
	d, _ := parseInterval(s.text(tag))
	return d
}

// pos is where a setting stands, for messages; the zero Pos for a default.
func (s settings) pos(tag string) Pos {
	if n := s.nodes[tag]; n != nil {
		return n.pos
	}
	return Pos{}
}

// fields join a struct with the rows of a block: each has the value of one.
type fields struct {
	defaults reflect.Value    // the struct when the block is empty
	byTag    map[string]field // by the name of the row
}

type field struct {
	index []int
	row   *Entry
}

// fills names the struct that [settings.fill] fills from the block. Its fields, and those of structs
// inside, say by a tag where their values come from: conf:"NAME" is that of the row NAME.
func (b *block) fills(model any) *block {
	b.fields = &fields{reflect.New(reflect.TypeOf(model)).Elem(), make(map[string]field)}
	b.fields.add(b, reflect.TypeOf(model), nil)
	return b
}

func (f *fields) add(b *block, in reflect.Type, at []int) {
	for i := range in.NumField() {
		x, index := in.Field(i), append(slices.Clone(at), i)
		name := x.Tag.Get("conf")
		if row := b.row(name); row != nil {
			to := field{index, row}
			f.byTag[name] = to
			to.set(f.defaults, row.Default)
		} else if x.Type.Kind() == reflect.Struct {
			f.add(b, x.Type, index)
		}
	}
}

// fill gives the fields of a struct their values.
func (s settings) fill(model any) {
	to := reflect.ValueOf(model).Elem()
	to.Set(s.block.fields.defaults)
	for tag, n := range s.nodes {
		if f, ok := s.block.fields.byTag[tag]; ok {
			f.set(to, n.text)
		}
	}
}

func (f *field) set(model reflect.Value, text string) {
	if value, _ := f.row.parse(text); value != nil {
		model.FieldByIndex(f.index).Set(reflect.ValueOf(value))
	}
}
