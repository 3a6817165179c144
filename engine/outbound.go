//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/checked"
)

const (
	// chunkMax is the most bytes that one pooled chunk is filled with, and the
	// most that a turn gathers before it writes.
	chunkMax = 64 << 10
	// maxSpareChunk is the capacity up to which a loop keeps chunks for itself, so that small messages touch no memory
	// that loops share.
	maxSpareChunk = 4 << 10
	// spareChunks and spareOuts bound what a loop keeps for its next turns. All loops together keep no more than
	// allSpareChunks; the rest goes to a pool that the collector empties.
	spareChunks    = 32
	allSpareChunks = 256
	spareOuts      = 256
)

// An outbound is the unsent output of one conn. While the conn is not blocked it
// has one chunk with what this turn has gathered.
type outbound struct {
	n      int // bytes in all chunks
	lent   int // those of them that are lent
	off    int // bytes of chunks[0] that are gone
	chunks []chunk
}

// A chunk is a part of an outbound: a pooled buffer, or bytes that were lent and
// that many conns may refer to.
type chunk struct {
	pooled *buffers.Buffer
	lent   []byte // without pooled
}

func (k *chunk) bytes() []byte {
	if k.pooled != nil {
		return k.pooled.B
	}
	return k.lent
}

// own returns the number of bytes that are not lent.
func (o *outbound) own() int { return o.n - o.lent }

// head returns the unsent bytes of the first chunk.
func (o *outbound) head() []byte { return o.chunks[0].bytes()[o.off:] }

// add copies p behind what is there, in chunks of at most chunkMax bytes.
func (o *outbound) add(l *Loop, p []byte) {
	o.n += len(p)
	for len(p) > 0 {
		b := o.tail(l, len(p))
		k := min(len(p), chunkMax-len(b.B))
		buffers.Append(b, p[:k])
		p = p[k:]
	}
}

// lend puts p behind what is there, without a copy.
func (o *outbound) lend(p []byte) {
	o.n += len(p)
	o.lent += len(p)
	o.chunks = append(o.chunks, chunk{lent: p})
}

// tail returns a last chunk that is not full. A new one has room for n bytes, or as many as a chunk takes.
func (o *outbound) tail(l *Loop, n int) *buffers.Buffer {
	if k := len(o.chunks); k > 0 {
		if b := o.chunks[k-1].pooled; b != nil && len(b.B) < chunkMax {
			return b
		}
	}
	b := l.takeChunk(min(n, chunkMax))
	o.chunks = append(o.chunks, chunk{pooled: b})
	return b
}

// consume drops n bytes from the front and returns emptied chunks.
func (o *outbound) consume(l *Loop, n int) {
	o.n -= n
	i := 0
	for n > 0 {
		c := &o.chunks[i]
		size := len(c.bytes())
		k := min(n, size-o.off)
		if c.pooled == nil {
			o.lent -= k
		}
		n -= k
		if o.off += k; o.off < size {
			break
		}
		l.dropChunk(c)
		o.off = 0
		i++
	}
	if i > 0 {
		k := copy(o.chunks, o.chunks[i:])
		clear(o.chunks[k:])
		o.chunks = o.chunks[:k]
	}
}

// inspectLent is for the checked build: lent bytes among the first n may have been released while they were queued.
func (o *outbound) inspectLent(n int) {
	for i, off := 0, o.off; n > 0; i, off = i+1, 0 {
		p := o.chunks[i].bytes()[off:]
		if o.chunks[i].pooled == nil {
			checked.Inspect(p[:min(n, len(p))])
		}
		n -= len(p)
	}
}

// fit replaces the only chunk by one of about its size, if it is mostly empty:
// what a peer leaves queued must not cost much more memory than is accounted.
func (o *outbound) fit(l *Loop) {
	if len(o.chunks) != 1 || o.lent > 0 || cap(o.chunks[0].pooled.B) <= 4*o.n {
		return
	}
	b := buffers.Clone(o.head())
	l.giveChunk(o.chunks[0].pooled)
	o.chunks[0].pooled, o.off = b, 0
}

func (l *Loop) dropChunk(k *chunk) {
	if k.pooled != nil {
		l.giveChunk(k.pooled)
	}
}

func (l *Loop) takeChunk(size int) *buffers.Buffer {
	if k := len(l.chunks); k > 0 && size <= maxSpareChunk {
		b := l.chunks[k-1]
		l.chunks[k-1], l.chunks = nil, l.chunks[:k-1] // or the loop would hold on to it after it has grown
		return b
	}
	return buffers.Get(size)
}

func (l *Loop) giveChunk(b *buffers.Buffer) {
	if checked.Enabled || cap(b.B) > maxSpareChunk || len(l.chunks) >= spareChunks || len(l.chunks)*len(l.engine.loop) >= allSpareChunks {
		buffers.Put(b)
		return
	}
	b.Reset()
	l.chunks = append(l.chunks, b)
}

func (l *Loop) takeOut() *outbound {
	if k := len(l.outs); k > 0 {
		o := l.outs[k-1]
		l.outs = l.outs[:k-1]
		return o
	}
	return new(outbound)
}

// dropOut gives back everything that c has queued.
func (c *Conn) dropOut(l *Loop) {
	o := c.out
	if o == nil {
		return
	}
	c.out = nil
	if c.flags&flagBlocked != 0 {
		l.engine.pending.Add(-int64(o.own()))
		c.flags &^= flagBlocked
	}
	l.giveOut(o)
}

func (l *Loop) giveOut(o *outbound) {
	for i := range o.chunks {
		l.dropChunk(&o.chunks[i])
		o.chunks[i] = chunk{}
	}
	if len(l.outs) < spareOuts && cap(o.chunks) <= 16 {
		o.n, o.lent, o.off, o.chunks = 0, 0, 0, o.chunks[:0]
		l.outs = append(l.outs, o)
	}
}
