package accept

import (
	"slices"
	"strings"
)

// A pathTable finds values by the prefixes of a path. It looks up only prefixes of a length that it has, so neither its
// size nor a path of many segments makes a lookup slow. The zero value is empty.
type pathTable[T any] struct {
	byPath  map[string][]T
	lengths []int // ascending
}

func (t *pathTable[T]) add(path string, value T) {
	if t.byPath == nil {
		t.byPath = make(map[string][]T)
	}
	t.byPath[path] = append(t.byPath[path], value)
	if i, found := slices.BinarySearch(t.lengths, len(path)); !found {
		t.lengths = slices.Insert(t.lengths, i, len(path))
	}
}

// find returns the first value that fits, or nil. It tries the prefixes of path that end at a delimiter, the longest first,
// and the values of each in the order in which they were added. fits decides which delimiters count.
func (t *pathTable[T]) find(path []byte, fits func(*T) bool) *T {
	for _, n := range slices.Backward(t.lengths) {
		if n > len(path) || n > 0 && n < len(path) && path[n-1] != '/' && strings.IndexByte("/;&?#", path[n]) < 0 {
			continue
		}
		values := t.byPath[string(path[:n])]
		for i := range values {
			if fits(&values[i]) {
				return &values[i]
			}
		}
	}
	return nil
}

// longest returns the length of the longest path. t must not be empty.
func (t *pathTable[T]) longest() int { return t.lengths[len(t.lengths)-1] }
