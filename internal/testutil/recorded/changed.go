package recorded

import (
	"encoding"
	"encoding/gob"
	"iter"
	"reflect"
	"slices"
)

// Changed yields, for each field of the struct t and its nested structs, the field's name and a copy of t in which that field
// has another type. Decoding into such a type must fail.
func Changed(t reflect.Type) iter.Seq2[string, reflect.Type] {
	return func(yield func(string, reflect.Type) bool) { change(anotherType, t, nil, yield) }
}

// Without is like Changed, but omits the field, as an earlier release would. Decoding into such a type must succeed.
func Without(t reflect.Type) iter.Seq2[string, reflect.Type] {
	return func(yield func(string, reflect.Type) bool) { change(none, t, nil, yield) }
}

func none(reflect.Type) reflect.Type { return nil }

func anotherType(t reflect.Type) reflect.Type {
	switch {
	case hasMarshaler(t):
		return reflect.TypeFor[bool]()
	case t.Kind() == reflect.String:
		return reflect.TypeFor[int]()
	}
	return reflect.TypeFor[string]()
}

// hasMarshaler reports whether t defines its own encoding.
func hasMarshaler(t reflect.Type) bool {
	return slices.ContainsFunc([]reflect.Type{t, reflect.PointerTo(t)}, func(t reflect.Type) bool {
		return t.Implements(reflect.TypeFor[encoding.BinaryMarshaler]()) || t.Implements(reflect.TypeFor[gob.GobEncoder]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
	})
}

// change yields one variant of t for each value in it, whose type is replaced by value's result. within lists the enclosing
// structs. The name is "" if t itself was replaced, and the type is nil if it was removed.
func change(value func(reflect.Type) reflect.Type, t reflect.Type, within []reflect.Type, yield func(string, reflect.Type) bool) bool {
	inside := func(wrap func(reflect.Type) reflect.Type) bool {
		return change(value, t.Elem(), within, func(name string, e reflect.Type) bool {
			if e != nil {
				e = wrap(e)
			}
			return yield(name, e)
		})
	}
	switch k := t.Kind(); {
	case k == reflect.Interface || slices.Contains(within, t):
		return true
	case hasMarshaler(t):
	case k == reflect.Struct:
		return changeFields(value, t, append(within, t), yield)
	case k == reflect.Pointer:
		return inside(reflect.PointerTo)
	case k == reflect.Map:
		return inside(func(e reflect.Type) reflect.Type { return reflect.MapOf(t.Key(), e) })
	case k == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		return inside(reflect.SliceOf)
	case k == reflect.Array && t.Elem().Kind() != reflect.Uint8:
		return inside(func(e reflect.Type) reflect.Type { return reflect.ArrayOf(t.Len(), e) })
	}
	return yield("", value(t))
}

func changeFields(value func(reflect.Type) reflect.Type, t reflect.Type, within []reflect.Type, yield func(string, reflect.Type) bool) bool {
	var fields []reflect.StructField
	for i := range t.NumField() {
		if f := t.Field(i); f.IsExported() {
			fields = append(fields, reflect.StructField{Name: f.Name, Type: f.Type})
		}
	}
	for i, f := range fields {
		more := change(value, f.Type, within, func(name string, other reflect.Type) bool {
			changed := slices.Clone(fields)
			changed[i].Type = other
			if other == nil {
				changed = slices.Delete(changed, i, i+1)
			}
			if name == "" {
				name = f.Name
			}
			return len(changed) == 0 || yield(name, reflect.StructOf(changed))
		})
		if !more {
			return false
		}
	}
	return true
}
