package columns

import (
	"reflect"
	"unsafe"
)

// cells refers to the same field in many structs. It uses unsafe pointers because clients wait while a snapshot is
// encoded or decoded, and a reflect.Value per field and row costs ten times as much. Callers must check the field's
// type before they access a cell.
type cells struct {
	rows   []unsafe.Pointer
	offset uintptr
}

// elementsOf returns the elements of a slice as cells.
func elementsOf(slice reflect.Value) cells {
	rows, first, size := make([]unsafe.Pointer, slice.Len()), slice.UnsafePointer(), slice.Type().Elem().Size()
	for i := range rows {
		rows[i] = unsafe.Add(first, uintptr(i)*size)
	}
	return cells{rows: rows}
}

func (c cells) len() int { return len(c.rows) }

// field returns the cells of the field f of the structs in c.
func (c cells) field(f reflect.StructField) cells { return cells{c.rows, c.offset + f.Offset} }

// pick returns the cells with the given indices, or all cells if indices is empty.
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

// targets dereferences the cells, which must be pointers to structs.
func (c cells) targets() cells {
	rows := make([]unsafe.Pointer, c.len())
	for i := range rows {
		rows[i] = *cell[unsafe.Pointer](c, i)
	}
	return cells{rows: rows}
}

// allocate sets each cell, which must be a pointer to t, to a new struct. It allocates the structs in one block, and
// returns them.
func (c cells) allocate(t reflect.Type) cells {
	structs := elementsOf(reflect.MakeSlice(reflect.SliceOf(t), c.len(), c.len()))
	for i, row := range structs.rows {
		*cell[unsafe.Pointer](c, i) = row
	}
	return structs
}

// cell returns a pointer to cell i, which must have the memory layout of T.
func cell[T any](c cells, i int) *T { return (*T)(unsafe.Add(c.rows[i], c.offset)) }

// pointer returns a pointer to cell i, which is of type t.
func (c cells) pointer(t reflect.Type, i int) reflect.Value {
	return reflect.NewAt(t, unsafe.Add(c.rows[i], c.offset))
}

// bytes returns the memory of cell i, which is size bytes long.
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

// appendNonZero appends the indices of the cells that are not zero. The cells are of type t.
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
