package gateway

import (
	"encoding"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A sample is a random snapshot in the making. Every field gets a random value, those that are added later too; the
// generator of each kind only makes the values consistent.
type sample struct {
	*rand.Rand
	t       *testing.T
	began   time.Time
	streams []accept.KeptStream
	numbers map[any]bool // pointers to the fields that hold the number of a stream
	changes map[any]bool // pointers to the fields that restoring changes on purpose, in this sample
}

// random returns a T whose fields are random, but for interfaces. Lists and maps have one element.
func random[T any](s *sample) *T {
	v := new(T)
	s.fill(reflect.ValueOf(v).Elem())
	return v
}

func (s *sample) fill(v reflect.Value) {
	n := 1 + s.IntN(100)
	addr := netip.AddrFrom4([4]byte{192, 0, 2, byte(n)})
	for _, special := range []any{
		addr, netip.AddrPortFrom(addr, uint16(n)), time.Duration(10+n) * time.Minute, s.began.Add(time.Duration(n) * time.Hour),
		http1.Field{Name: fmt.Append(nil, "Name-", n), Value: fmt.Append(nil, "value ", n)}, // as a parser would accept it
	} {
		if reflect.TypeOf(special) == v.Type() {
			v.Set(reflect.ValueOf(special))
			return
		}
	}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		v.SetBool(s.coin())
	case v.CanInt():
		v.SetInt(int64(n))
	case v.CanUint():
		v.SetUint(uint64(n))
	case v.CanFloat():
		v.SetFloat(float64(n))
	case kind == reflect.String:
		v.SetString(fmt.Sprint("text", s.Uint32()))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				s.fill(v.Field(i))
			}
		}
	case kind == reflect.Pointer && n > 25:
		v.Set(reflect.New(v.Type().Elem()))
		s.fill(v.Elem())
	case kind == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		s.fill(key)
		s.fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.Slice:
		size := 1
		if v.Type().Elem().Kind() == reflect.Uint8 {
			size = 3
		}
		v.Set(reflect.MakeSlice(v.Type(), size, size))
		fallthrough
	case kind == reflect.Array:
		for i := range v.Len() {
			s.fill(v.Index(i))
		}
	}
}

func (s *sample) coin() bool { return s.IntN(2) == 0 }

// change marks fields that restoring changes on purpose.
func (s *sample) change(fields ...any) {
	for _, p := range fields {
		s.changes[p] = true
	}
}

// A comparison is that of a sample with the snapshot that was taken after restoring it.
type comparison struct {
	*sample
	restored []accept.KeptStream
	covered  map[string]bool // fields that have come through with a value other than zero
}

func fieldName(t reflect.Type, i int) string { return t.String() + "." + t.Field(i).Name }

var binaryMarshaler = reflect.TypeFor[encoding.BinaryMarshaler]()

// same compares two pointers to values of the same type.
func (c *comparison) same(path string, want, got any) {
	c.compare(path, reflect.ValueOf(want), reflect.ValueOf(got))
}

func (c *comparison) compare(path string, want, got reflect.Value) {
	equal := true
	switch kind := want.Kind(); {
	case want.CanAddr() && c.numbers[want.Addr().Interface()]:
		equal = got.Int() >= 0 && c.streams[want.Int()].Conn.FD == c.restored[got.Int()].Conn.FD
	case want.Type() == reflect.TypeFor[time.Duration]():
		equal = time.Duration(want.Int()-got.Int()).Abs() < time.Second+time.Since(c.began)
	case want.Type() == reflect.TypeFor[time.Time]():
		equal = want.Interface().(time.Time).Sub(got.Interface().(time.Time)).Abs() < time.Second+time.Since(c.began)
	case want.CanFloat(): // rate limits recover meanwhile
		equal = math.IsNaN(want.Float()) == math.IsNaN(got.Float()) && !(math.Abs(want.Float()-got.Float()) > 1+2*time.Since(c.began).Seconds())
	case kind == reflect.Pointer, kind == reflect.Interface:
		if equal = want.IsNil() == got.IsNil() && (want.IsNil() || want.Elem().Type() == got.Elem().Type()); equal && !want.IsNil() {
			c.compare(path, want.Elem(), got.Elem())
		}
	case kind == reflect.Struct && !want.Type().Implements(binaryMarshaler):
		c.compareFields(path, want, got)
	case kind == reflect.Slice, kind == reflect.Array:
		if equal = want.Len() == got.Len(); equal {
			for i := range want.Len() {
				c.compare(fmt.Sprintf("%s[%d]", path, i), want.Index(i), got.Index(i))
			}
		}
	case kind == reflect.Map:
		for _, key := range want.MapKeys() {
			if equal = equal && got.MapIndex(key).IsValid(); equal {
				c.compare(fmt.Sprintf("%s[%v]", path, key), want.MapIndex(key), got.MapIndex(key))
			}
		}
	default:
		equal = want.Equal(got)
	}
	if !equal {
		c.t.Errorf("%s was %.200s, is %.200s", path, fmt.Sprintf("%+v", want), fmt.Sprintf("%+v", got))
	}
}

func (c *comparison) compareFields(path string, want, got reflect.Value) {
	for i := range want.NumField() {
		f, name := want.Field(i), fieldName(want.Type(), i)
		if !want.Type().Field(i).IsExported() || notRestored[name] != "" || f.CanAddr() && c.changes[f.Addr().Interface()] {
			continue
		}
		c.compare(path+"."+want.Type().Field(i).Name, f, got.Field(i))
		c.covered[name] = c.covered[name] || !f.IsZero()
	}
}

// listFields adds the fields of t, and of the types in it, to all. It does not look into those of notRestored.
func listFields(t reflect.Type, all map[string]bool) {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		listFields(t.Elem(), all)
	case kind == reflect.Struct && !t.Implements(binaryMarshaler):
		for i := range t.NumField() {
			if name := fieldName(t, i); t.Field(i).IsExported() && !all[name] {
				if all[name] = true; notRestored[name] == "" {
					listFields(t.Field(i).Type, all)
				}
			}
		}
	}
}
