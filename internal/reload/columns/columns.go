// Package columns turns lists of structs into columns and back. encoding/gob writes ten columns
// of numbers in the time in which it writes one struct of each ten rows; and fields that a reader
// does not know, or a writer did not have, do no harm.
//
//	t := columns.Of(rows)      // []T to *Table, which gob encodes
//	columns.Into(t, &rows)     // and back
//
// Fields are numbers, strings, byte slices and arrays, structs, lists of structs, what marshals
// itself, and pointers and interfaces to structs. Concrete types of interfaces are pointers and have names,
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
	Rows    []int   // that have a value; nil: all
	Type    string  // of the structs behind an interface
	Ints    []int64 // lengths, if the field is a list of structs
	Uints   []uint64
	Strings []string
	Bytes   [][]byte
	Same    []int // pairs: the first of Bytes is the same memory as the second, and left out
	Structs *Table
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

// Of returns the columns of rows, a slice of structs.
func Of(rows any) *Table {
	v := reflect.ValueOf(rows)
	list := make([]reflect.Value, v.Len())
	for i := range list {
		list[i] = v.Index(i)
	}
	return tableOf(v.Type().Elem(), list)
}

func tableOf(t reflect.Type, rows []reflect.Value) *Table {
	table := &Table{Len: len(rows)}
	for i := range t.NumField() {
		if f := t.Field(i); f.IsExported() {
			table.add(f, i, rows)
		}
	}
	return table
}

// add adds the columns of field i.
func (t *Table) add(f reflect.StructField, i int, rows []reflect.Value) {
	if !slices.ContainsFunc(rows, func(r reflect.Value) bool { return !r.Field(i).IsZero() }) {
		return
	}
	c := Column{Name: f.Name}
	switch k := f.Type.Kind(); {
	case k == reflect.Interface:
		t.addInterfaces(c, i, rows)
		return
	case k == reflect.Struct && !marshals(f.Type):
		values := make([]reflect.Value, len(rows))
		for n, r := range rows {
			values[n] = r.Field(i)
		}
		c.Structs = tableOf(f.Type, values)
		if len(c.Structs.Columns) == 0 {
			return
		}
	case k == reflect.Bool, reflect.Int <= k && k <= reflect.Uint64:
		c.numbers(k, i, rows)
	default:
		values := make([]reflect.Value, 0, len(rows))
		c.Rows = make([]int, 0, len(rows))
		for n, r := range rows {
			if v := r.Field(i); !v.IsZero() {
				c.Rows, values = append(c.Rows, n), append(values, v)
			}
		}
		if len(values) == len(rows) {
			c.Rows = nil
		}
		c.others(f.Type, values)
	}
	t.Columns = append(t.Columns, c)
}

// numbers fills c with field i, a number or a boolean.
func (c *Column) numbers(k reflect.Kind, i int, rows []reflect.Value) {
	switch {
	case k == reflect.Bool:
		c.Uints = make([]uint64, len(rows))
		for n, r := range rows {
			if r.Field(i).Bool() {
				c.Uints[n] = 1
			}
		}
	case k <= reflect.Int64:
		c.Ints = make([]int64, len(rows))
		for n, r := range rows {
			c.Ints[n] = r.Field(i).Int()
		}
	default:
		c.Uints = make([]uint64, len(rows))
		for n, r := range rows {
			c.Uints[n] = r.Field(i).Uint()
		}
	}
}

var marshaler = reflect.TypeFor[encoding.BinaryMarshaler]()

func marshals(t reflect.Type) bool { return t.Implements(marshaler) }

func (c *Column) others(t reflect.Type, values []reflect.Value) {
	k := t.Kind()
	switch {
	case marshals(t):
		c.Bytes = make([][]byte, 0, len(values))
		for _, v := range values {
			b, err := v.Addr().Interface().(encoding.BinaryMarshaler).MarshalBinary()
			if err != nil {
				panic(fmt.Errorf("columns: field %s: %w", c.Name, err))
			}
			c.Bytes = append(c.Bytes, b)
		}
	case k == reflect.String:
		c.Strings = make([]string, 0, len(values))
		for _, v := range values {
			c.Strings = append(c.Strings, v.String())
		}
	case k == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		c.slices(values)
	case k == reflect.Array && t.Elem().Kind() == reflect.Uint8:
		c.Bytes = make([][]byte, len(values))
		for i, v := range values {
			c.Bytes[i] = slices.Clone(v.Bytes())
		}
	case k == reflect.Pointer && t.Elem().Kind() == reflect.Struct:
		for i, v := range values {
			values[i] = v.Elem()
		}
		c.Structs = tableOf(t.Elem(), values)
	case k == reflect.Slice && t.Elem().Kind() == reflect.Struct:
		var all []reflect.Value
		for _, v := range values {
			c.Ints = append(c.Ints, int64(v.Len()))
			for i := range v.Len() {
				all = append(all, v.Index(i))
			}
		}
		c.Structs = tableOf(t.Elem(), all)
	default:
		panic(fmt.Sprintf("columns: field %s has type %v", c.Name, t))
	}
}

// slices adds values of which many may be the same memory.
func (c *Column) slices(values []reflect.Value) {
	type memory struct {
		first *byte
		size  int
	}
	seen := make(map[memory]int)
	for i, v := range values {
		b := v.Bytes()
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

// sharedSize is from how many bytes on it is worth a look whether a value is there already.
const sharedSize = 64

// addInterfaces adds a column for each concrete type.
func (t *Table) addInterfaces(c Column, i int, rows []reflect.Value) {
	at := make(map[reflect.Type]int) // of columns
	var columns []Column
	var values [][]reflect.Value
	for n, r := range rows {
		v := r.Field(i)
		if v.IsNil() {
			continue
		}
		v = v.Elem()
		k, known := at[v.Type()]
		if !known {
			if c.Type = nameOf[v.Type()]; c.Type == "" {
				panic(fmt.Sprintf("columns: field %s has a %v, which has no name", c.Name, v.Type()))
			}
			k = len(columns)
			at[v.Type()], columns, values = k, append(columns, c), append(values, make([]reflect.Value, 0, len(rows)-n))
			columns[k].Rows = make([]int, 0, len(rows)-n)
		}
		columns[k].Rows, values[k] = append(columns[k].Rows, n), append(values[k], v.Elem())
	}
	for k := range columns {
		columns[k].Structs = tableOf(typeOf[columns[k].Type].Elem(), values[k])
	}
	t.Columns = append(t.Columns, columns...)
}
