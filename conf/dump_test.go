package conf

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
)

// dump prints a model for golden files: one field per line, zero fields left
// out, secrets as their length, the built-in mime table as its size.
func dump(v any) string {
	var b strings.Builder
	dumpValue(&b, reflect.ValueOf(v), "")
	return b.String()
}

func dumpValue(b *strings.Builder, v reflect.Value, path string) {
	if !v.IsValid() || v.IsZero() && v.Type() != reflect.TypeFor[Upstream]() && v.Type() != reflect.TypeFor[TLSOptions]() {
		return
	}
	if list, ok := v.Interface().([]Setting); ok {
		fmt.Fprintf(b, "%s = %d values\n", path, len(list))
		return
	}
	if line, ok := plain(v); ok {
		fmt.Fprintf(b, "%s = %s\n", path, line)
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if r, ok := v.Interface().(*Realm); ok && strings.HasSuffix(path, ".Realm") {
			fmt.Fprintf(b, "%s = -> %s\n", path, r.Name)
			return
		}
		if p, ok := v.Interface().(*Pool); ok && strings.HasSuffix(path, ".Pool") {
			fmt.Fprintf(b, "%s = -> %s\n", path, p.Name)
			return
		}
		if s, ok := v.Interface().(*Service); ok && (strings.HasPrefix(path, "Meetings") || strings.HasSuffix(path, ".Site") || strings.Contains(path, ".Users[")) {
			fmt.Fprintf(b, "%s = -> %s\n", path, s.Name)
			return
		}
		dumpValue(b, v.Elem(), path)
	case reflect.Struct:
		for i := range v.NumField() {
			if !v.Type().Field(i).IsExported() {
				continue
			}
			name := path
			if f := v.Type().Field(i); !f.Anonymous {
				name = strings.TrimPrefix(path+"."+f.Name, ".")
			}
			if word := wordOf(v, i); word != "" && !v.Type().Field(i).Anonymous {
				fmt.Fprintf(b, "%s = %s\n", name, word)
			} else {
				dumpValue(b, v.Field(i), name)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			dumpValue(b, v.Index(i), fmt.Sprintf("%s[%d]", path, i))
		}
	case reflect.Map:
		if strings.HasSuffix(path, "MIME") {
			fmt.Fprintf(b, "%s = %d types\n", path, v.Len())
			return
		}
		keys := v.MapKeys()
		slices.SortFunc(keys, func(x, y reflect.Value) int { return cmp.Compare(x.String(), y.String()) })
		for _, k := range keys {
			dumpValue(b, v.MapIndex(k), fmt.Sprintf("%s[%s]", path, k))
		}
	default:
		fmt.Fprintf(b, "%s = %v\n", path, v.Interface())
	}
}

// wordOf returns field i of a struct as it is written, if it is an enumeration or a hash key. e2e/compatibility looks for the
// lines of released versions, which had the words.
func wordOf(in reflect.Value, i int) string {
	f, value := in.Type().Field(i), in.Field(i).Interface()
	if by, ok := value.(upstream.Sticky); ok && in.Interface().(Upstream).Policy == upstream.Hash {
		return hashKeyOf(by)
	}
	if f.Type.PkgPath() == "" {
		return ""
	}
	name, _ := optionOf(f.Tag)
	for _, b := range blocks {
		if e := b.row(name); e != nil && slices.Contains(e.meanings, value) {
			return e.Values[slices.Index(e.meanings, value)]
		}
	}
	if in.Field(i).IsZero() {
		return ""
	}
	return Word(value)
}

func hashKeyOf(by upstream.Sticky) string {
	switch {
	case by == upstream.Sticky{}:
		return "address"
	case by == upstream.Sticky{Cookie: by.Cookie}:
		return "cookie:" + by.Cookie
	}
	return fmt.Sprintf("%+v", by)
}

// plain prints what fits on one line.
func plain(v reflect.Value) (string, bool) {
	switch x := v.Interface().(type) {
	case URI:
		return x.String(), true
	case *url.URL:
		return x.Redacted(), true
	case Bind:
		return x.String(), true
	case Pos:
		return fmt.Sprintf("%d:%d", x.Line, x.Col), true
	case Namespace:
		return x.String(), true
	case netip.Prefix:
		return x.String(), true
	case time.Duration:
		return x.String(), true
	case []byte:
		return fmt.Sprintf("%d secret bytes", len(x)), true
	case []string:
		return strings.Join(x, " | "), true
	case string:
		return x, true
	}
	return "", false
}
