package paged

import "testing"

func TestListKeepsValuesAcrossPages(t *testing.T) {
	var l List[int]
	for _, size := range []int{3, pageSize, pageSize + 1, 5 * pageSize, pageSize - 1, 2 * pageSize, 0} {
		for l.Len() < size {
			l.Append(l.Len() + 1)
		}
		for n := l.Len(); n > size; n-- {
			if got := l.Pop(); got != n || *l.At(n - 1) != 0 {
				t.Fatalf("popped %d of %d, and left %d behind", got, n, *l.At(n - 1))
			}
		}
		for i := range size {
			if got := *l.At(i); got != i+1 {
				t.Fatalf("value %d of %d is %d", i, size, got)
			}
		}
	}
}
