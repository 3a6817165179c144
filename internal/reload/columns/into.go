package columns

import (
	"encoding"
	"fmt"
	"reflect"
)

// Into fills rows, a pointer to a slice of structs, with those of t; nil has none. Columns that
// it has no field for are ignored. If a field cannot take what was written, the error names it.
func Into(t *Table, rows any) error {
	v := reflect.ValueOf(rows).Elem()
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	return Append(t, rows)
}

// Append is [Into] behind the rows that are there.
func Append(t *Table, rows any) (err error) {
	if t == nil {
		return nil
	}
	defer func() {
		if v := recover(); v != nil { // a column is shorter than its table
			err = fmt.Errorf("damaged columns: %v", v)
		}
	}()
	v := reflect.ValueOf(rows).Elem()
	first := v.Len()
	v.Grow(t.Len)
	v.SetLen(first + t.Len)
	v.Slice(first, v.Len()).Clear()
	list := make([]reflect.Value, t.Len)
	for i := range list {
		list[i] = v.Index(first + i)
	}
	return t.fill(list)
}

func (t *Table) fill(rows []reflect.Value) error {
	if len(rows) == 0 {
		return nil
	}
	values := make([]reflect.Value, 0, len(rows))
	for i := range t.Columns {
		c := &t.Columns[i]
		f, ok := rows[0].Type().FieldByName(c.Name)
		if !ok || !f.IsExported() {
			continue
		}
		values = values[:0]
		if c.Rows == nil {
			for _, r := range rows {
				values = append(values, r.Field(f.Index[0]))
			}
		}
		for _, n := range c.Rows {
			values = append(values, rows[n].Field(f.Index[0]))
		}
		if err := c.fill(f.Type, values); err != nil {
			return fmt.Errorf("%v.%s: %w", rows[0].Type(), c.Name, err)
		}
	}
	return nil
}

func (c *Column) fill(t reflect.Type, values []reflect.Value) error {
	k := t.Kind()
	switch {
	case c.Type != "" && k == reflect.Interface:
		if concrete := typeOf[c.Type]; concrete != nil {
			return c.point(concrete, values)
		}
		return fmt.Errorf("a %q is not known here", c.Type)
	case c.Type != "":
	case c.Structs != nil && c.Ints != nil:
		if k == reflect.Slice && isStruct(t.Elem()) {
			return c.lists(t, values)
		}
	case c.Structs != nil:
		if isStruct(t) {
			return c.Structs.fill(values)
		}
		if k == reflect.Pointer && isStruct(t.Elem()) {
			return c.point(t, values)
		}
	case c.Ints != nil && reflect.Int <= k && k <= reflect.Int64:
		for i, v := range values {
			if v.OverflowInt(c.Ints[i]) {
				return fmt.Errorf("%d is no %v", c.Ints[i], t)
			}
			v.SetInt(c.Ints[i])
		}
		return nil
	case c.Uints != nil && reflect.Uint <= k && k <= reflect.Uint64:
		for i, v := range values {
			if v.OverflowUint(c.Uints[i]) {
				return fmt.Errorf("%d is no %v", c.Uints[i], t)
			}
			v.SetUint(c.Uints[i])
		}
		return nil
	case c.Uints != nil && k == reflect.Bool:
		for i, v := range values {
			if c.Uints[i] > 1 {
				return fmt.Errorf("%d is no %v", c.Uints[i], t)
			}
			v.SetBool(c.Uints[i] != 0)
		}
		return nil
	case c.Strings != nil && k == reflect.String:
		for i, v := range values {
			v.SetString(c.Strings[i])
		}
		return nil
	case c.Bytes != nil:
		return c.fillBytes(t, values)
	}
	return fmt.Errorf("%s cannot become %v", c.holds(), t)
}

func isStruct(t reflect.Type) bool { return t.Kind() == reflect.Struct && !marshals(t) }

func (c *Column) fillBytes(t reflect.Type, values []reflect.Value) error {
	k := t.Kind()
	switch {
	case marshals(t):
		for i, v := range values {
			if err := v.Addr().Interface().(encoding.BinaryUnmarshaler).UnmarshalBinary(c.Bytes[i]); err != nil {
				return err
			}
		}
	case k == reflect.Array && t.Elem().Kind() == reflect.Uint8:
		for i, v := range values {
			if len(c.Bytes[i]) != v.Len() {
				return fmt.Errorf("%d bytes cannot become %v", len(c.Bytes[i]), t)
			}
			reflect.Copy(v, reflect.ValueOf(c.Bytes[i]))
		}
	case k == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		for i := 0; i < len(c.Same); i += 2 {
			c.Bytes[c.Same[i]] = c.Bytes[c.Same[i+1]]
		}
		for i, v := range values {
			v.SetBytes(c.Bytes[i])
		}
	default:
		return fmt.Errorf("%s cannot become %v", c.holds(), t)
	}
	return nil
}

// holds says what was written.
func (c *Column) holds() string {
	switch {
	case c.Type != "":
		return fmt.Sprintf("a %q", c.Type)
	case c.Structs != nil && c.Ints != nil:
		return "a list"
	case c.Structs != nil:
		return "a struct"
	case c.Ints != nil:
		return "an integer"
	case c.Uints != nil:
		return "an unsigned integer"
	case c.Strings != nil:
		return "a text"
	}
	return "bytes"
}

// lists makes the values lists of structs.
func (c *Column) lists(t reflect.Type, values []reflect.Value) error {
	all := reflect.MakeSlice(t, c.Structs.Len, c.Structs.Len)
	list := make([]reflect.Value, all.Len())
	for i := range list {
		list[i] = all.Index(i)
	}
	at := 0
	for i, v := range values {
		end := at + int(c.Ints[i])
		v.Set(all.Slice3(at, end, end))
		at = end
	}
	return c.Structs.fill(list)
}

// point makes the values pointers to structs.
func (c *Column) point(t reflect.Type, values []reflect.Value) error {
	structs := reflect.MakeSlice(reflect.SliceOf(t.Elem()), len(values), len(values))
	list := make([]reflect.Value, len(values))
	for i, v := range values {
		list[i] = structs.Index(i)
		v.Set(list[i].Addr())
	}
	return c.Structs.fill(list)
}
