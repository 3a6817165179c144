// Package paged provides a list that grows in small allocations.
//
// A slice with an element for each connection grows by megabytes at a time. That leaves garbage, and during a
// collection the runtime has the allocating goroutine mark in proportion to the size: an event loop then stalls for
// tens of milliseconds.
package paged

const pageSize = 512

// A List is a sequence of values. The zero value is empty.
type List[T any] struct {
	first []T // grows up to pageSize, so that a short list is small
	rest  []*[pageSize]T
	n     int
}

// Len returns the number of values.
func (l *List[T]) Len() int { return l.n }

// At returns the address of value i, which is valid until the next Append.
func (l *List[T]) At(i int) *T {
	if i < pageSize {
		return &l.first[i]
	}
	return &l.rest[i/pageSize-1][i%pageSize]
}

// Append adds v at the end.
func (l *List[T]) Append(v T) {
	switch {
	case l.n < pageSize && l.n == len(l.first):
		l.first = append(l.first, v)
	case l.n == (len(l.rest)+1)*pageSize:
		l.rest = append(l.rest, new([pageSize]T))
	}
	*l.At(l.n) = v
	l.n++
}

// Pop removes the last value and returns it.
func (l *List[T]) Pop() T {
	var zero T
	l.n--
	last := l.At(l.n)
	v := *last
	*last = zero
	return v
}
