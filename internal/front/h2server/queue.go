package h2server

import "github.com/kzfast/kzfast/internal/util/buffers"

// A queue has bytes that are to be sent.
type queue struct {
	b   *buffers.Buffer // nil when empty
	off int             // bytes of b that are gone
}

func (q *queue) len() int {
	if q.b == nil {
		return 0
	}
	return len(q.b.B) - q.off
}

// add copies p behind what is there.
func (q *queue) add(p []byte) {
	if len(p) == 0 {
		return
	}
	if q.off > q.len() {
		q.b, q.off = buffers.Set(q.b, q.head()), 0
	}
	q.b = buffers.Append(q.b, p)
}

// head is what is there.
func (q *queue) head() []byte {
	if q.b == nil {
		return nil
	}
	return q.b.B[q.off:]
}

// consume drops n bytes from the front.
func (q *queue) consume(n int) {
	if n > 0 {
		q.off += n
	}
	if q.len() == 0 {
		q.drop()
	}
}

func (q *queue) drop() {
	buffers.Put(q.b)
	*q = queue{}
}
