package columns

import (
	"fmt"
	"reflect"
	"slices"
)

type integer interface {
	int8 | int16 | int32 | int64 | uint8 | uint16 | uint32 | uint64
}

func isSigned(k reflect.Kind) bool { return reflect.Int <= k && k <= reflect.Int64 }

// isUnsigned reports whether values of kind k are stored as unsigned integers. That includes booleans, as 0 and 1.
func isUnsigned(k reflect.Kind) bool {
	return k == reflect.Bool || reflect.Uint <= k && k <= reflect.Uint64
}

// setNumbers fills c with cells of type t, an integer or a boolean.
func (c *Column) setNumbers(t reflect.Type, from cells) {
	if isSigned(t.Kind()) {
		c.Ints = loadBySize[int8, int16, int32](c.Ints, from, t)
	} else {
		c.Uints = loadBySize[uint8, uint16, uint32](c.Uints, from, t)
	}
}

func loadBySize[T8, T16, T32, T64 integer](list []T64, from cells, t reflect.Type) []T64 {
	list = slices.Grow(list, from.len())[:from.len()]
	switch t.Size() {
	case 1:
		load[T8](list, from)
	case 2:
		load[T16](list, from)
	case 4:
		load[T32](list, from)
	default:
		load[T64](list, from)
	}
	return list
}

func load[T, T64 integer](list []T64, from cells) {
	for i := range list {
		list[i] = T64(*cell[T](from, i))
	}
}

// fillNumbers is the reverse of setNumbers. It fails if t is too small for a value.
func (c *Column) fillNumbers(t reflect.Type, to cells) error {
	if isSigned(t.Kind()) {
		return storeBySize[int8, int16, int32](c.Ints, to, t)
	}
	if t.Kind() == reflect.Bool {
		if n := slices.Max(c.Uints); n > 1 {
			return fmt.Errorf("%d is no %v", n, t)
		}
	}
	return storeBySize[uint8, uint16, uint32](c.Uints, to, t)
}

func storeBySize[T8, T16, T32, T64 integer](list []T64, to cells, t reflect.Type) error {
	switch t.Size() {
	case 1:
		return store[T8](list, to, t)
	case 2:
		return store[T16](list, to, t)
	case 4:
		return store[T32](list, to, t)
	}
	return store[T64](list, to, t)
}

func store[T, T64 integer](list []T64, to cells, t reflect.Type) error {
	for i := range to.len() {
		n := list[i]
		if T64(T(n)) != n {
			return fmt.Errorf("%d is no %v", n, t)
		}
		*cell[T](to, i) = T(n)
	}
	return nil
}
