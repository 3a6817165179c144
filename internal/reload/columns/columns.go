// Package columns turns lists of structs into columns and back. encoding/gob writes ten columns
// of numbers in the time in which it writes one struct of each ten rows; and fields that a reader
// does not know, or a writer did not have, do no harm.
//
//	t := columns.Of(rows)      // []T to *Table, which gob encodes
//	columns.Into(t, &rows)     // and back
//
// Fields are numbers, strings, byte slices and arrays, structs, lists of structs, what marshals
// itself, and pointers and empty interfaces to structs. Concrete types of interfaces are pointers and have names,
// see [Register]. Only exported fields count.
package columns

import (
	"encoding"
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// A Table has the rows of a list.
type Table struct {
	Len     int
	Columns []Column
}

// A Column has the values of one field. One without any but zeros is left out.
type Column struct {
	Name    string
	Rows    []int   // that have a value; empty: all
	Type    string  // of the structs behind an interface
	Ints    []int64 // lengths, if the field is a list of structs
	Uints   []uint64
	Strings []string
	Bytes   [][]byte
	Same    []int // pairs: the first of Bytes is the same memory as the second, and left out
	Structs *Table

	shared bool // the elements of Bytes are in use elsewhere, so gob must not decode into them
}

// Reset empties t, and keeps its memory for the next batch that gob decodes into it or [Table.Set] puts there.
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

// Register gives the type of p, a pointer to a struct, the name by which it is found when it
// stands in an interface. It is called from init functions.
func Register(name string, p any) {
	t := reflect.TypeOf(p)
	if typeOf[name] != nil || t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		panic(fmt.Sprintf("columns: %s cannot be %T", name, p))
	}
	typeOf[name], nameOf[t] = t, name
}

// Registered gives a new value of each type that has a name, in their order.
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

// isBytes reports whether t is a slice or an array, as k says, of bytes.
func isBytes(t reflect.Type, k reflect.Kind) bool {
	return t.Kind() == k && t.Elem().Kind() == reflect.Uint8
}
