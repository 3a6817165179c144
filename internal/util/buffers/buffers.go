// Package buffers lends byte buffers from pools, one for each power of two from 64 bytes to 4 MiB.
//
// A single bytebufferpool.Pool would not do. It calibrates itself to the sizes that it sees most, and from then on
// discards every larger buffer, so each large message among many small ones would be allocated. Until then, it hands
// large buffers to connections that hold a few bytes.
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
	"sync/atomic"

	"github.com/valyala/bytebufferpool"

	"github.com/kzfast/kzfast/internal/util/checked"
	"github.com/kzfast/kzfast/internal/util/striped"
)

// A Buffer is a pooled byte slice. Its field B holds the bytes.
type Buffer = bytebufferpool.ByteBuffer

const (
	minShift = 6 // bytebufferpool's smallest size, a cache line
	// maxShift makes 4 MiB the largest pooled size. Above that, rounding up to a power of two wastes too much memory.
	maxShift = 22

	minSize = 1 << minShift
	maxSize = 1 << maxShift
)

// processorsPerPool is how many processors share a pool, and so contend for the counter that every Put increments.
const processorsPerPool = 4

// A poolSet has one pool per size class for each group of processors.
type poolSet [][maxShift - minShift + 1]bytebufferpool.Pool

func newPoolSet() *poolSet { return new(make(poolSet, max(striped.Count/processorsPerPool, 1))) }

var (
	currentPools = func() *atomic.Pointer[poolSet] {
		p := new(atomic.Pointer[poolSet])
		p.Store(newPoolSet())
		return p
	}()
	quarantines atomic.Int32
)

// Quarantine empties the pools, and makes [Put] drop every buffer until end is called. It is for the cleanup after a
// panic, which may have left references to buffers behind.
func Quarantine() (end func()) {
	quarantines.Add(1)
	currentPools.Store(newPoolSet())
	return func() { quarantines.Add(-1) }
}

// poolOf returns the caller's pool of buffers with a capacity of minSize<<class bytes.
func poolOf(class int) *bytebufferpool.Pool {
	pools := *currentPools.Load()
	if len(pools) == 1 {
		return &pools[0][class]
	}
	return &pools[striped.Index()%len(pools)][class]
}

// Get returns an empty buffer with a capacity of at least size bytes. For sizes above 64, the capacity is less than
// twice size.
func Get(size int) *Buffer {
	if size > maxSize {
		return &Buffer{B: make([]byte, 0, size)}
	}
	class := bits.Len(uint(max(size, minSize)-1)) - minShift
	b := poolOf(class).Get()
	if cap(b.B) != minSize<<class { // the pool was empty, and returned a new buffer of another capacity
		b.B = make([]byte, 0, minSize<<class)
	}
	if checked.Enabled {
		checked.Lend(&b.B)
	}
	return b
}

// Put returns b to its pool, and does nothing if b is nil. Neither b nor its bytes may be used afterwards. b need not
// have come from [Get].
func Put(b *Buffer) {
	if checked.Enabled && b != nil {
		checked.Return(&b.B)
	}
	if b == nil || cap(b.B) < minSize || cap(b.B) > maxSize || quarantines.Load() > 0 {
		return
	}
	class := bits.Len(uint(cap(b.B))) - 1 - minShift
	if checked.Enabled {
		hold(b, class)
		return
	}
	// bytebufferpool learns the usual length, and discards buffers with a larger capacity. Set both length and capacity
	// to the size of the class, so that the pool keeps every buffer.
	size := minSize << class
	b.B = b.B[:size:size]
	poolOf(class).Put(b)
}

// hold is used by [Put] in builds with the tag "checked". It quarantines b for a while before returning it to its pool.
// It picks the pool now, so that a later [Quarantine] discards b together with that pool.
func hold(b *Buffer, class int) {
	pool, size := poolOf(class), minSize<<class
	checked.HoldBuffer(&b.B, func() {
		b.B = b.B[:size:size]
		pool.Put(b)
	})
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

// Append is [Grow] followed by append. p may alias b only if b already has room for it.
func Append(b *Buffer, p []byte) *Buffer {
	b = Grow(b, len(p))
	b.B = append(b.B, p...)
	return b
}

// Set replaces the contents of b with p, and returns b, or a new buffer if b is nil. p may alias b.
func Set(b *Buffer, p []byte) *Buffer {
	if b != nil {
		b.Reset()
	}
	return Append(b, p)
}

// Clone returns a buffer with a copy of p.
func Clone(p []byte) *Buffer { return Append(nil, p) }
