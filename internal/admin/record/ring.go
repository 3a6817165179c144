package record

// kept is how many values a ring remembers.
const kept = 1000

// recent is how many entries back is looked for one that says the same.
const recent = 16

// A ring has the last values that were added.
type ring[T any] struct {
	list []T
	next int // where the oldest is, once the ring is full
}

func (r *ring[T]) add(v T) {
	if len(r.list) < kept {
		r.list = append(r.list, v)
		return
	}
	r.list[r.next] = v
	r.next = (r.next + 1) % kept
}

// newest copies the last n values, or all if there are fewer, oldest first.
func (r *ring[T]) newest(n uint64) []T {
	list := make([]T, min(n, uint64(len(r.list))))
	for i := range list {
		list[i] = *r.last(len(list) - 1 - i)
	}
	return list
}

// last is the value that was added before the last back ones.
func (r *ring[T]) last(back int) *T {
	return &r.list[(r.next-1-back+2*len(r.list))%len(r.list)]
}
