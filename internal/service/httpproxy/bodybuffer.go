package httpproxy

import (
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// BufferUsage counts the bytes of request bodies that all services of the gateway have buffered. It is safe for any
// goroutine.
type BufferUsage struct{ atomic.Int64 }

// pieceBytes is the size of the pieces of a bodyBuffer. A large body is never copied as a whole, and its memory is
// freed as the backend reads it.
const pieceBytes = 64 << 10

// A bodyBuffer holds the unsent part of a request body, in the client's transfer encoding.
type bodyBuffer struct {
	BufferState
	usage   *BufferUsage
	pieces  []*buffers.Buffer
	framing http1.Body // framing is the chunk parser. It tracks the end of pieces while Collecting, and the front while Decoding.
}

// A BufferState is the progress of a buffered body. It is part of snapshots.
type BufferState struct {
	Length      int64 // Length counts the body bytes buffered so far, without chunk framing.
	Collecting  bool  // The body is still being buffered, and no backend has been selected.
	Complete    bool  // The client has sent the whole body.
	HasTrailers bool
	Decoding    bool // The chunk framing is removed as the body is sent to the backend.
}

// push appends a copy of p to the buffer.
func (b *bodyBuffer) push(p []byte) {
	b.usage.Add(int64(len(p)))
	for len(p) > 0 {
		if len(b.pieces) == 0 || len(b.pieces[len(b.pieces)-1].B) == pieceBytes {
			b.pieces = append(b.pieces, buffers.Get(min(len(p), pieceBytes)))
		}
		last := b.pieces[len(b.pieces)-1]
		n := min(len(p), pieceBytes-len(last.B))
		buffers.Append(last, p[:n])
		p = p[n:]
	}
}

// measure updates Length and HasTrailers for the body bytes p, whose framing the server has already validated.
func (b *bodyBuffer) measure(p []byte) {
	for len(p) > 0 {
		b.HasTrailers = b.HasTrailers || b.framing.Trailing() && p[0] != '\r' && p[0] != '\n'
		content, n, _ := b.framing.Next(p[:min(max(b.framing.Ahead(), 1), len(p))])
		b.Length, p = b.Length+int64(len(content)), p[max(n, 1):]
	}
}

// pop removes and returns the first piece, without chunk framing if Decoding is set. The caller must free the result.
func (b *bodyBuffer) pop() *buffers.Buffer {
	if len(b.pieces) == 0 {
		return buffers.Get(0)
	}
	piece := b.pieces[0]
	b.pieces[0], b.pieces = nil, b.pieces[1:]
	b.usage.Add(-int64(len(piece.B)))
	if b.Decoding {
		rest := piece.B
		for piece.B = piece.B[:0]; len(rest) > 0; {
			content, n, _ := b.framing.Next(rest)
			piece.B, rest = append(piece.B, content...), rest[max(n, 1):]
		}
	}
	return piece
}

// free discards the buffered bytes, and releases their memory.
func (b *bodyBuffer) free() {
	for b.Decoding = false; len(b.pieces) > 0; {
		buffers.Put(b.pop())
	}
}

// A BufferSnapshot is the snapshot of a buffered body.
type BufferSnapshot struct {
	State   BufferState
	Framing http1.KeptBody
	Bytes   []byte
}

func (b *bodyBuffer) snapshot() *BufferSnapshot {
	k := &BufferSnapshot{State: b.BufferState, Framing: b.framing.Keep()}
	var parts [][]byte
	for _, piece := range b.pieces {
		parts = append(parts, piece.B)
	}
	k.Bytes = slices.Concat(parts...)
	return k
}

func (k *BufferSnapshot) restore(usage *BufferUsage) *bodyBuffer {
	b := &bodyBuffer{BufferState: k.State, usage: usage, framing: k.Framing.Body()}
	b.push(k.Bytes)
	return b
}
