package recorded

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// unset lists the zero values, which a format may omit.
var unset = []string{"0", `""`, "false", "nil"}

// Dump returns one "path = value" line for each value in v. It skips unexported fields.
func Dump(v any) []string {
	var d dump
	d.add("", reflect.ValueOf(v))
	return d
}

type dump []string

func (d *dump) add(path string, v reflect.Value) {
	if !v.IsValid() {
		d.emit(path, "nil")
		return
	}
	if m, ok := v.Interface().(encoding.TextMarshaler); ok && v.Kind() != reflect.Pointer {
		text, _ := m.MarshalText()
		d.emit(path, strconv.Quote(string(text)))
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		d.add(path, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				d.add(joinPath(path, f.Name), v.Field(i))
			}
		}
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		for _, k := range keys {
			d.add(joinPath(path, fmt.Sprint(k)), v.MapIndex(k))
		}
		d.emitIfEmpty(path, len(keys))
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			d.emit(path, fmt.Sprintf("%q", v))
			return
		}
		for i := range v.Len() {
			d.add(joinPath(path, strconv.Itoa(i)), v.Index(i))
		}
		d.emitIfEmpty(path, v.Len())
	case reflect.String:
		d.emit(path, strconv.Quote(v.String()))
	default:
		d.emit(path, number(v))
	}
}

// number formats a number, ignoring its type's String method.
func number(v reflect.Value) string {
	switch {
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10)
	}
	return fmt.Sprint(v)
}

func (d *dump) emit(path, value string) { *d = append(*d, path+" = "+value) }

// emitIfEmpty records an empty list or map as nil.
func (d *dump) emitIfEmpty(path string, n int) {
	if n == 0 {
		d.emit(path, "nil")
	}
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}
