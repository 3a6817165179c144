// Package steps counts the work of code that the program overlay has instrumented. A step is a function call, an
// iteration of a loop, a byte that a library function examines, or 16 bytes that are copied, compared or searched.
//
// Apart from Count and Enabled, only instrumented code calls this package. The counter is not synchronized, so it is
// exact only while a single goroutine runs.
package steps

import "unsafe"

// bulkBytes is the number of bytes that vector instructions process in one step.
const bulkBytes = 16

// Enabled is set if the program was built with the overlay.
var Enabled bool

var (
	count int64
	// subject is the length of the text that the current search or comparison applies to.
	subject int
)

type text interface{ ~string | ~[]byte }

// Count returns the number of steps since the process started.
func Count() int64 { return count }

// Add counts n steps.
func Add(n int) { count += int64(n) }

// Copied counts the n elements of the given size that copy has moved, and returns n.
func Copied(n, size int) int {
	Add(n * size / bulkBytes)
	return n
}

// Slice counts a bulk operation on all of s, and returns s.
func Slice[S ~[]E, E any](s S) S {
	var element E
	Add(len(s) * int(unsafe.Sizeof(element)) / bulkBytes)
	return s
}

// Bulk counts a bulk operation on all of s, and returns s.
func Bulk[T text](s T) T {
	Add(len(s) / bulkBytes)
	return s
}

// Each counts a step for each byte of s, and returns s.
func Each[T text](s T) T {
	Add(len(s))
	return s
}

// Subject notes the first operand of an operation that may stop early, and returns it. One of the functions below
// then counts the part that was examined.
func Subject[T text](s T) T {
	subject = len(s)
	return s
}

// Compared counts a comparison of the subject with s, and returns s.
func Compared[T text](s T) T {
	Add(min(subject, len(s)) / bulkBytes)
	return s
}

// Folded counts a case-insensitive comparison of the subject with s, and returns s.
func Folded[T text](s T) T {
	Add(min(subject, len(s)))
	return s
}

// Found counts a search of the subject that returned index, and returns index.
func Found(index int) int {
	if index < 0 {
		Add(subject / bulkBytes)
	} else {
		Add(index / bulkBytes)
	}
	return index
}

// FoundLast is Found for a search from the end.
func FoundLast(index int) int {
	Add(max(subject-index, 0))
	return index
}

// Trimmed counts the bytes that were removed from the subject to leave s, and returns s.
func Trimmed[T text](s T) T {
	Add(max(subject-len(s), 0))
	return s
}

// Cut counts the search of bytes.Cut or strings.Cut, and returns its results.
func Cut[T text](before, after T, found bool) (T, T, bool) {
	return Bulk(before), after, found
}
