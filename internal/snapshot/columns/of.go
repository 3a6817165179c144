package columns

import (
	"bytes"
	"encoding"
	"fmt"
	"reflect"
	"slices"
)

// Of converts rows, a slice of structs, to a table. The table shares byte slices and arrays with rows.
func Of(rows any) *Table { return new(Table).Set(rows) }

// Set is like [Of], but reuses the memory of t. It returns t.
func (t *Table) Set(rows any) *Table {
	t.Reset()
	v := reflect.ValueOf(rows)
	t.addFields(v.Type().Elem(), elementsOf(v))
	return t
}

// addFields adds to the empty table t one column for each field of rows. The parameter of is the struct type of the
// rows.
func (t *Table) addFields(of reflect.Type, rows cells) {
	t.Len = rows.len()
	for f := range of.Fields() {
		switch from := rows.field(f); {
		case !f.IsExported() || from.areZero(f.Type):
		case isAny(f.Type):
			t.addInterfaces(f, from)
		default:
			t.addField(f, from)
		}
	}
}

// addColumn appends an empty column, which may have memory from before a Reset.
func (t *Table) addColumn(name string) *Column {
	n := len(t.Columns)
	t.Columns = slices.Grow(t.Columns, 1)[:n+1]
	t.Columns[n].Name = name
	return &t.Columns[n]
}

func (t *Table) addField(f reflect.StructField, from cells) {
	c := t.addColumn(f.Name)
	switch k := f.Type.Kind(); {
	case isStruct(f.Type):
		if c.setStructs(f.Type, from); len(c.Structs.Columns) == 0 { // drop the column if no exported field is set
			c.Structs.Reset()
			t.Columns = t.Columns[:len(t.Columns)-1]
		}
		return
	case isSigned(k), isUnsigned(k):
		c.setNumbers(f.Type, from)
	default:
		if c.Rows = from.appendNonZero(c.Rows, f.Type); len(c.Rows) == t.Len {
			c.Rows = c.Rows[:0]
		}
		c.setValues(f.Type, from.pick(c.Rows))
	}
	if !isPointer(f.Type) && !isList(f.Type) {
		c.Structs = nil // earlier releases mistake an empty table for a struct
	}
}

func (c *Column) setStructs(t reflect.Type, rows cells) {
	if c.Structs == nil {
		c.Structs = new(Table)
	}
	c.Structs.addFields(t, rows)
}

// setValues fills c with cells of type t, none of which is zero.
func (c *Column) setValues(t reflect.Type, from cells) {
	switch {
	case marshals(t):
		c.setMarshaled(t, from)
	case t.Kind() == reflect.String:
		for i := range from.len() {
			c.Strings = append(c.Strings, *cell[string](from, i))
		}
	case isBytes(t, reflect.Slice):
		c.setSlices(from)
	case isBytes(t, reflect.Array):
		c.shared = true
		for i := range from.len() {
			c.Bytes = append(c.Bytes, from.bytes(i, t.Len()))
		}
	case isPointer(t):
		c.setStructs(t.Elem(), from.targets())
	case isList(t):
		var all cells
		for i := range from.len() {
			list := elementsOf(from.pointer(t, i).Elem())
			c.Ints, all.rows = append(c.Ints, int64(list.len())), append(all.rows, list.rows...)
		}
		c.setStructs(t.Elem(), all)
	default:
		panic(fmt.Sprintf("columns: field %s has type %v", c.Name, t))
	}
}

// setMarshaled fills c with the binary encodings of the cells. It reuses the previous encoding for a repeated value,
// which is common for values such as a listener's address.
func (c *Column) setMarshaled(t reflect.Type, from cells) {
	var b []byte
	c.shared = true
	for i, size := 0, int(t.Size()); i < from.len(); i++ {
		if i == 0 || !bytes.Equal(from.bytes(i, size), from.bytes(i-1, size)) {
			var err error
			if b, err = from.pointer(t, i).Interface().(encoding.BinaryMarshaler).MarshalBinary(); err != nil {
				panic(fmt.Errorf("columns: field %s: %w", c.Name, err))
			}
		}
		c.Bytes = append(c.Bytes, b)
	}
}

// setSlices fills c with byte slices. Large slices that refer to the same memory are stored only once.
func (c *Column) setSlices(from cells) {
	type memory struct {
		first *byte
		size  int
	}
	seen := make(map[memory]int)
	c.shared = true
	for i := range from.len() {
		b := *cell[[]byte](from, i)
		if len(b) >= sharedSize {
			m := memory{&b[0], len(b)}
			if at, known := seen[m]; known {
				b, c.Same = nil, append(c.Same, i, at)
			} else {
				seen[m] = i
			}
		}
		c.Bytes = append(c.Bytes, b)
	}
}

// sharedSize is the minimum length in bytes of a byte slice that is worth deduplicating. Shorter ones are cheaper to
// write again.
const sharedSize = 64

// addInterfaces adds a column for each concrete type that the interface field f holds.
func (t *Table) addInterfaces(f reflect.StructField, from cells) {
	var types []reflect.Type
	var structs []cells // structs[k] and t.Columns[first+k] belong to types[k]
	first := len(t.Columns)
	for n := range from.len() {
		v := reflect.ValueOf(*cell[any](from, n))
		if !v.IsValid() {
			continue
		}
		k := slices.Index(types, v.Type())
		if k < 0 {
			if nameOf[v.Type()] == "" {
				panic(fmt.Sprintf("columns: field %s has a %v, which has no name", f.Name, v.Type()))
			}
			t.addColumn(f.Name).Type = nameOf[v.Type()]
			k, types, structs = len(types), append(types, v.Type()), append(structs, cells{})
			structs[k].rows = slices.Grow(structs[k].rows, from.len()-n)
		}
		c := &t.Columns[first+k]
		c.Rows, structs[k].rows = append(c.Rows, n), append(structs[k].rows, v.UnsafePointer())
	}
	for k, concrete := range types {
		t.Columns[first+k].setStructs(concrete.Elem(), structs[k])
	}
}
