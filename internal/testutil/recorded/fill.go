package recorded

import (
	"fmt"
	"hash/fnv"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// Fill sets every exported field of *p to a distinct value that is derived from its path below name. An interface field gets a
// value of inner's type, a pointer to a struct, which is filled too.
func Fill(name string, p, inner any) {
	f := filler{inner: reflect.TypeOf(inner)}
	f.fill(name, reflect.ValueOf(p).Elem(), 0)
}

type filler struct{ inner reflect.Type }

// maxDepth bounds recursive types.
const maxDepth = 12

func (f *filler) fill(path string, v reflect.Value, depth int) {
	h := fnv.New32a()
	fmt.Fprint(h, path)
	n := h.Sum32()%100 + 1 // fits an int8
	switch v.Interface().(type) {
	case time.Time:
		v.Set(reflect.ValueOf(time.Unix(1_800_000_000+int64(h.Sum32()%1_000_000), 0).UTC()))
		return
	case netip.AddrPort:
		v.Set(reflect.ValueOf(netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(n)}), uint16(h.Sum32()%60_000+1))))
		return
	case netip.Addr:
		v.Set(reflect.ValueOf(netip.AddrFrom4([4]byte{192, 0, 2, byte(n)})))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int8, reflect.Int, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(int64(n))
	case reflect.Uint8, reflect.Uint, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(n))
	case reflect.Float32, reflect.Float64:
		v.SetFloat(float64(n) + 0.5)
	case reflect.String:
		v.SetString(fmt.Sprintf("%s %d", path[strings.LastIndexByte(path, '.')+1:], h.Sum32()%10_000))
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				f.fill(joinPath(path, field.Name), v.Field(i), depth+1)
			}
		}
	case reflect.Pointer:
		if depth < maxDepth {
			v.Set(reflect.New(v.Type().Elem()))
			f.fill(path, v.Elem(), depth+1)
		}
	case reflect.Interface:
		if f.inner != nil {
			v.Set(reflect.New(f.inner.Elem()))
			f.fill(path, v.Elem().Elem(), depth+1)
		}
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		f.fill(joinPath(path, "key"), key, depth+1)
		f.fill(joinPath(path, "value"), value, depth+1)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Slice:
		size := 1
		if v.Type().Elem().Kind() == reflect.Uint8 {
			size = 3
		}
		v.Set(reflect.MakeSlice(v.Type(), size, size))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			f.fill(joinPath(path, strconv.Itoa(i)), v.Index(i), depth+1)
		}
	}
}
