package accept

import (
	"slices"
	"strings"
)

// A pathTable finds values by the prefixes of a path. It looks up only prefixes of the lengths that it contains, so a
// lookup stays fast for a large table and for a path with many segments. The zero value is empty.
type pathTable[T any] struct {
	byPath  map[string][]T
	lengths []int // the distinct lengths of the paths, in ascending order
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

// find returns the first value for which fits returns true, or nil. It tries the prefixes of path that end at a
// delimiter, longest first, and the values of each prefix in the order in which they were added. fits decides which
// delimiters count.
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
