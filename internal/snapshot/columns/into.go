package columns

import (
	"encoding"
	"fmt"
	"reflect"
)

// Into replaces the contents of rows, a pointer to a slice of structs, with the rows of t. A nil t has no rows. Columns
// without a matching field are ignored. If a field cannot hold a column's values, the error names the field.
func Into(t *Table, rows any) error {
	v := reflect.ValueOf(rows).Elem()
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	return Append(t, rows)
}

// Append is like [Into], but appends to the existing rows.
func Append(t *Table, rows any) (err error) {
	if t == nil {
		return nil
	}
	defer func() {
		if v := recover(); v != nil { // a damaged table panics if a column has too few values
			err = fmt.Errorf("damaged columns: %v", v)
		}
	}()
	v := reflect.ValueOf(rows).Elem()
	first := v.Len()
	v.Grow(t.Len)
	v.SetLen(first + t.Len)
	added := v.Slice(first, v.Len())
	added.Clear()
	return t.fill(v.Type().Elem(), elementsOf(added))
}

// fill sets the fields of rows, which are zero structs.
func (t *Table) fill(of reflect.Type, rows cells) error {
	if rows.len() == 0 {
		return nil
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		f, ok := of.FieldByName(c.Name)
		if !ok || !f.IsExported() {
			continue
		}
		if len(f.Index) > 1 { // the field's offset is relative to the embedded struct, not to the row
			return fmt.Errorf("%v.%s: it has moved into an embedded struct", of, c.Name)
		}
		if err := c.fill(f.Type, rows.field(f).pick(c.Rows)); err != nil {
			return fmt.Errorf("%v.%s: %w", of, c.Name, err)
		}
	}
	return nil
}

// hasStructs reports whether the column holds structs. The empty table that Reset leaves does not count.
func (c *Column) hasStructs() bool { return c.Structs != nil && c.Structs.Len > 0 }

func (c *Column) fill(t reflect.Type, to cells) error {
	k := t.Kind()
	switch {
	case c.Type != "" && isAny(t):
		return c.fillInterfaces(to)
	case c.Type != "":
	case c.Structs != nil && len(c.Ints) > 0 && isList(t):
		return c.fillLists(t, to)
	case c.hasStructs() && len(c.Ints) > 0:
	case c.hasStructs() && isStruct(t):
		return c.Structs.fill(t, to)
	case c.hasStructs() && isPointer(t):
		return c.Structs.fill(t.Elem(), to.allocate(t.Elem()))
	case len(c.Ints) > 0 && isSigned(k), len(c.Uints) > 0 && isUnsigned(k):
		return c.fillNumbers(t, to)
	case len(c.Strings) > 0 && k == reflect.String:
		for i := range to.len() {
			*cell[string](to, i) = c.Strings[i]
		}
		return nil
	case len(c.Bytes) > 0:
		return c.fillBytes(t, to)
	}
	return fmt.Errorf("%s cannot become %v", c.holds(), t)
}

func (c *Column) fillBytes(t reflect.Type, to cells) error {
	switch {
	case marshals(t):
		for i := range to.len() {
			if err := to.pointer(t, i).Interface().(encoding.BinaryUnmarshaler).UnmarshalBinary(c.Bytes[i]); err != nil {
				return err
			}
		}
	case isBytes(t, reflect.Array):
		for i := range to.len() {
			if len(c.Bytes[i]) != t.Len() {
				return fmt.Errorf("%d bytes cannot become %v", len(c.Bytes[i]), t)
			}
			copy(to.bytes(i, t.Len()), c.Bytes[i])
		}
	case isBytes(t, reflect.Slice):
		c.shared = true
		for i := 0; i < len(c.Same); i += 2 {
			c.Bytes[c.Same[i]] = c.Bytes[c.Same[i+1]]
		}
		for i := range to.len() {
			// Leave an empty value nil. Otherwise, whether it is nil would depend on the memory reused from the
			// previous batch.
			if b := c.Bytes[i]; len(b) > 0 {
				*cell[[]byte](to, i) = b
			}
		}
	default:
		return fmt.Errorf("%s cannot become %v", c.holds(), t)
	}
	return nil
}

// holds describes the type of the column's values, for error messages.
func (c *Column) holds() string {
	switch {
	case c.Type != "":
		return fmt.Sprintf("a %q", c.Type)
	case c.hasStructs() && len(c.Ints) > 0:
		return "a list"
	case c.hasStructs():
		return "a struct"
	case len(c.Ints) > 0:
		return "an integer"
	case len(c.Uints) > 0:
		return "an unsigned integer"
	case len(c.Strings) > 0:
		return "a text"
	}
	return "bytes"
}

func (c *Column) fillLists(t reflect.Type, to cells) error {
	all := reflect.MakeSlice(t, c.Structs.Len, c.Structs.Len)
	at := 0
	for i := range to.len() {
		end := at + int(c.Ints[i])
		to.pointer(t, i).Elem().Set(all.Slice3(at, end, end))
		at = end
	}
	return c.Structs.fill(t.Elem(), elementsOf(all))
}

func (c *Column) fillInterfaces(to cells) error {
	t := typeOf[c.Type]
	if t == nil {
		return fmt.Errorf("a %q is not known here", c.Type)
	}
	pointers := reflect.MakeSlice(reflect.SliceOf(t), to.len(), to.len())
	structs := elementsOf(pointers).allocate(t.Elem())
	for i := range to.len() {
		*cell[any](to, i) = pointers.Index(i).Interface()
	}
	return c.Structs.fill(t.Elem(), structs)
}
