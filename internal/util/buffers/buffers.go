// Package buffers lends byte buffers from pools, one for each power of two from 64 bytes to 4 MiB.
//
// A single bytebufferpool.Pool would not do. It calibrates itself to the sizes that it sees most, and from then on
// discards every larger buffer, so each large message among many small ones would be allocated. Until then, it hands
// large buffers to connections that hold a few bytes. Nor would one for each size: every Put adds to a counter that all loops share.
//
// Ask for the size that you expect, and add to a buffer with [Append] or after [Grow]. The built-in append is safe
// too, but it allocates whenever it outgrows the buffer.
//
//	held = buffers.Append(held, p) // held may be nil
//	...
//	buffers.Put(held)
//	held = nil
//
// The pools keep nothing for good: a buffer that nobody has used between two garbage collections is freed.
// All functions are safe for any goroutine.
package buffers

import (
	"math/bits"
	"slices"
	"sync"

	"github.com/valyala/bytebufferpool"
)

// A Buffer has its bytes in the field B.
type Buffer = bytebufferpool.ByteBuffer

const (
	minShift = 6 // bytebufferpool's smallest size, a cache line
	// Above 4 MiB, rounding up would waste more than an allocation costs.
	maxShift = 22

	minSize = 1 << minShift
	maxSize = 1 << maxShift
)

// pools[i] has buffers with a capacity of minSize<<i bytes.
var pools [maxShift - minShift + 1]sync.Pool

// Get returns an empty buffer with room for at least size bytes. Above 64 bytes, it has less than twice as many.
func Get(size int) *Buffer {
	if size > maxSize {
		return &Buffer{B: make([]byte, 0, size)}
	}
	class := bits.Len(uint(max(size, minSize)-1)) - minShift
	if b, ok := pools[class].Get().(*Buffer); ok {
		return b
	}
	return &Buffer{B: make([]byte, 0, minSize<<class)}
}

// Put gives b back, unless it is nil. Neither b nor its bytes may be used afterwards. It need not have come from [Get].
func Put(b *Buffer) {
	if b == nil || cap(b.B) < minSize || cap(b.B) > maxSize {
		return
	}
	class := bits.Len(uint(cap(b.B))) - 1 - minShift
	b.B = b.B[: 0 : minSize<<class]
	pools[class].Put(b)
}

// Grow makes room for n more bytes in b and returns it, or a new buffer if b is nil. If the bytes have to move, their
// old memory goes back to its pool: slices of b.B are invalid afterwards.
func Grow(b *Buffer, n int) *Buffer {
	if b == nil {
		return Get(n)
	}
	size := len(b.B) + n
	switch {
	case size <= cap(b.B):
	case size > maxSize:
		b.B = slices.Grow(b.B, n)
	default:
		other := Get(size)
		b.B, other.B = append(other.B, b.B...), b.B
		Put(other)
	}
	return b
}

// Append is [Grow] followed by append. p may be a part of b only if there is room for it.
func Append(b *Buffer, p []byte) *Buffer {
	b = Grow(b, len(p))
	b.B = append(b.B, p...)
	return b
}

// Set makes p all that b holds, and returns b, or a new buffer if b is nil. p may be a part of b.
func Set(b *Buffer, p []byte) *Buffer {
	if b != nil {
		b.Reset()
	}
	return Append(b, p)
}

// Clone returns a buffer with a copy of p.
func Clone(p []byte) *Buffer { return Append(nil, p) }
