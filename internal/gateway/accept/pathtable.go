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

// A pathSet holds paths in their loosest reading.
type pathSet struct{ table pathTable[string] }

func (s *pathSet) add(path string) {
	if s.table.byPath[path] == nil {
		s.table.add(path, path)
	}
}

func (s *pathSet) isEmpty() bool { return len(s.table.lengths) == 0 }

// covers reports whether path is one of them, or lies below one.
func (s *pathSet) covers(path []byte) bool {
	return s.table.find(path, func(prefix *string) bool { return below(path, *prefix) }) != nil
}
