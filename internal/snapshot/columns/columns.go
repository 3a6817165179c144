// Package columns converts slices of structs to a columnar form and back, because encoding/gob encodes columns of
// numbers much faster than structs. A reader ignores fields that it does not know, and leaves fields zero that the
// writer did not have.
//
//	t := columns.Of(rows)  // []T to *Table, which gob encodes
//	columns.Into(t, &rows) // and back
//
// A field may be an integer, a boolean, a string, a byte slice or array, a struct, a slice of structs, an
// [encoding.BinaryMarshaler], a pointer to a struct, or an empty interface. An interface must hold a pointer to a
// struct whose type was passed to [Register]. Unexported fields are ignored.
package columns

import (
	"encoding"
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// A Table holds a slice of structs, column by column.
type Table struct {
	Len     int
	Columns []Column
}

// A Column holds the values of one field. A column with only zero values is omitted.
type Column struct {
	Name    string
	Rows    []int   // the indices of the rows that have a value; empty means all rows
	Type    string  // for an interface field, the registered name of its concrete type
	Ints    []int64 // signed integers, or the lengths if the field is a slice of structs
	Uints   []uint64
	Strings []string
	Bytes   [][]byte
	Same    []int // index pairs (i, j), each saying that Bytes[i] was omitted as a duplicate of Bytes[j]
	Structs *Table

	shared bool // the elements of Bytes are in use elsewhere, so gob must not decode into them
}

// Reset empties t, but keeps its memory for the next batch that gob decodes into it or [Table.Set] stores in it.
func (t *Table) Reset() {
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.shared {
			clear(c.Bytes)
		}
		if c.Structs != nil {
			c.Structs.Reset()
		}
		*c = Column{Rows: c.Rows[:0], Ints: c.Ints[:0], Uints: c.Uints[:0], Strings: c.Strings[:0], Bytes: c.Bytes[:0], Structs: c.Structs}
	}
	t.Len, t.Columns = 0, t.Columns[:0]
}

var (
	typeOf = make(map[string]reflect.Type)
	nameOf = make(map[reflect.Type]string)
)

// Register records name as the encoded name of p's type, so that values of that type can be stored in interface fields.
// p must be a pointer to a struct. Call Register from an init function.
func Register(name string, p any) {
	t := reflect.TypeOf(p)
	if typeOf[name] != nil || t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		panic(fmt.Sprintf("columns: %s cannot be %T", name, p))
	}
	typeOf[name], nameOf[t] = t, name
}

// Registered returns a new value of each registered type, sorted by name.
func Registered() (list []any) {
	for _, name := range slices.Sorted(maps.Keys(typeOf)) {
		list = append(list, reflect.New(typeOf[name].Elem()).Interface())
	}
	return list
}

func marshals(t reflect.Type) bool { return t.Implements(reflect.TypeFor[encoding.BinaryMarshaler]()) }

func isAny(t reflect.Type) bool     { return t.Kind() == reflect.Interface && t.NumMethod() == 0 }
func isStruct(t reflect.Type) bool  { return t.Kind() == reflect.Struct && !marshals(t) }
func isPointer(t reflect.Type) bool { return t.Kind() == reflect.Pointer && isStruct(t.Elem()) }
func isList(t reflect.Type) bool    { return t.Kind() == reflect.Slice && isStruct(t.Elem()) }

// isBytes reports whether t is of kind k, which is Slice or Array, and has bytes as its elements.
func isBytes(t reflect.Type, k reflect.Kind) bool {
	return t.Kind() == k && t.Elem().Kind() == reflect.Uint8
}
