package columns

import (
	"reflect"
	"unsafe"
)

// cells are the same field of many structs. Clients wait while a snapshot is coded, and a reflect.Value for each field
// of each row costs ten times as much as a pointer. Callers check the field's type before they touch a cell.
type cells struct {
	rows   []unsafe.Pointer
	offset uintptr
}

// elementsOf returns the elements of a slice.
func elementsOf(slice reflect.Value) cells {
	rows, first, size := make([]unsafe.Pointer, slice.Len()), slice.UnsafePointer(), slice.Type().Elem().Size()
	for i := range rows {
		rows[i] = unsafe.Add(first, uintptr(i)*size)
	}
	return cells{rows: rows}
}

func (c cells) len() int { return len(c.rows) }

// field returns a field of the structs in c.
func (c cells) field(f reflect.StructField) cells { return cells{c.rows, c.offset + f.Offset} }

// pick returns the cells with these indices, or all if there are none.
func (c cells) pick(indices []int) cells {
	if len(indices) == 0 {
		return c
	}
	rows := make([]unsafe.Pointer, len(indices))
	for i, n := range indices {
		rows[i] = c.rows[n]
	}
	return cells{rows, c.offset}
}

// targets returns the structs that the cells, which are pointers, point to.
func (c cells) targets() cells {
	rows := make([]unsafe.Pointer, c.len())
	for i := range rows {
		rows[i] = *cell[unsafe.Pointer](c, i)
	}
	return cells{rows: rows}
}

// allocate points the cells, which are pointers to t, at new structs in one block, and returns those.
func (c cells) allocate(t reflect.Type) cells {
	structs := elementsOf(reflect.MakeSlice(reflect.SliceOf(t), c.len(), c.len()))
	for i, row := range structs.rows {
		*cell[unsafe.Pointer](c, i) = row
	}
	return structs
}

// cell returns cell i, which has the memory layout of T.
func cell[T any](c cells, i int) *T { return (*T)(unsafe.Add(c.rows[i], c.offset)) }

// pointer returns a pointer to cell i, which is of type t.
func (c cells) pointer(t reflect.Type, i int) reflect.Value {
	return reflect.NewAt(t, unsafe.Add(c.rows[i], c.offset))
}

// bytes returns the memory of cell i, which has that size.
func (c cells) bytes(i, size int) []byte { return unsafe.Slice(cell[byte](c, i), size) }

const wordSize = unsafe.Sizeof(uintptr(0))

// areZero reports whether all cells, which are of type t, have only zero bits.
func (c cells) areZero(t reflect.Type) bool {
	if uintptr(t.Align()) == wordSize {
		return areZero[uintptr](c, t.Size())
	}
	return areZero[byte](c, t.Size())
}

func areZero[T byte | uintptr](c cells, size uintptr) bool {
	for offset := c.offset; offset < c.offset+size; offset += unsafe.Sizeof(T(0)) {
		for _, row := range c.rows {
			if *(*T)(unsafe.Add(row, offset)) != 0 {
				return false
			}
		}
	}
	return true
}

// appendNonZero appends the indices of the cells, which are of type t, that have a bit set.
func (c cells) appendNonZero(indices []int, t reflect.Type) []int {
	size, inWords := t.Size(), uintptr(t.Align()) == wordSize
	for i := range c.rows {
		one := cells{c.rows[i : i+1], c.offset}
		if inWords && !areZero[uintptr](one, size) || !inWords && !areZero[byte](one, size) {
			indices = append(indices, i)
		}
	}
	return indices
}
