package conf

import (
	"reflect"
	"slices"
	"strings"
)

// fields join a struct with the rows of a block. A field of the struct, or of a struct inside it, names its row in a
// tag:
//
//	conf:"NAME"          has the value of the option, or the row's default
//	conf:"NAME,except"   the same, with the row's second default
//	conf:"NAME,derived"  the loader computes it from the option
//
// [Changed] compares fields by the same tags.
type fields struct {
	defaults reflect.Value      // the struct when the block is empty
	byTag    map[string][]field // those that are filled, by the name of the row
}

type field struct {
	index []int
	row   *Entry
}

// optionOf returns the two parts of a field's tag.
func optionOf(tag reflect.StructTag) (name, modifier string) {
	name, modifier, _ = strings.Cut(tag.Get("conf"), ",")
	return name, modifier
}

// fills names the struct that [settings.fill] fills from the block.
func (b *block) fills(model any) *block {
	b.fields = &fields{reflect.New(reflect.TypeOf(model)).Elem(), make(map[string][]field)}
	b.fields.add(b, reflect.TypeOf(model), nil)
	return b
}

func (f *fields) add(b *block, in reflect.Type, at []int) {
	for i := range in.NumField() {
		x, index := in.Field(i), append(slices.Clone(at), i)
		name, modifier := optionOf(x.Tag)
		switch row := b.row(name); {
		case row != nil && modifier != "derived":
			to, text := field{index, row}, row.Default
			if modifier == "except" {
				text = row.exception.value
			}
			to.set(f.defaults, text)
			f.byTag[name] = append(f.byTag[name], to)
		case row == nil && x.Type.Kind() == reflect.Struct:
			f.add(b, x.Type, index)
		}
	}
}

// fill gives the fields of a struct their values.
func (s settings) fill(model any) {
	to := reflect.ValueOf(model).Elem()
	to.Set(s.block.fields.defaults)
	for _, n := range s.nodes {
		tag := n.entry.canonical()
		for _, f := range s.block.fields.byTag[tag] {
			if s.overrides(tag) {
				f.set(to, n.text)
			}
		}
	}
}

func (f *field) set(model reflect.Value, text string) {
	if value, _ := f.row.parse(text); value != nil {
		model.FieldByIndex(f.index).Set(reflect.ValueOf(value))
	}
}
