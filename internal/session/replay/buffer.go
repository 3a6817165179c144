// Package replay buffers the latest messages sent to a peer, so that they can be resent on a replacement connection.
// Backend handover and client resumption use it, and decide what to drop and when.
//
//	dropped        held             incomplete
//	0 ......... First() ......... Count() ....
package replay

import (
	"slices"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A Buffer holds consecutive numbered messages, of which the last may be incomplete. The zero value is empty. An empty
// Buffer holds no memory.
type Buffer struct {
	data        *buffers.Buffer
	first, next uint64 // the complete messages in [first, next) are held
	head        int32  // bytes at the front of data that have been dropped
	partial     int32  // bytes at the end of data that belong to the incomplete message
	state       state
}

// A state says whether there is an incomplete message, and how much of it is held.
type state uint8

const (
	between   state = iota // there is no incomplete message
	recording              // the incomplete message is stored from its beginning
	truncated              // the incomplete message has lost its beginning, so the rest is not stored
)

// Append adds a message, a fragment or a chunk.
func (b *Buffer) Append(f *wsproto.Frame) {
	if b.state != truncated {
		b.compact(headSize + len(f.Data))
		b.data, b.state = AppendRecord(b.data, f), recording
		b.partial += int32(headSize + len(f.Data))
	}
	if !f.Last() {
		return
	}
	if b.next++; b.state == truncated {
		b.first = b.next
	}
	b.state, b.partial = between, 0
}

// compact reuses the space of dropped messages if n more bytes would not fit. To bound the cost, it does so only if at
// least as many bytes were dropped as it has to copy.
func (b *Buffer) compact(n int) {
	if d := b.data; d != nil && len(d.B)+n > cap(d.B) && int(b.head) >= b.Len() {
		d.B, b.head = append(d.B[:0], d.B[b.head:]...), 0
	}
}

// First returns the number of messages that have been dropped.
func (b *Buffer) First() uint64 { return b.first }

// Count returns the number of complete messages, dropped ones included.
func (b *Buffer) Count() uint64 { return b.next }

// InMessage reports whether the last message is incomplete.
func (b *Buffer) InMessage() bool { return b.state != between }

// PartialLen returns the number of bytes held of the incomplete message.
func (b *Buffer) PartialLen() int { return int(b.partial) }

// Len returns the number of bytes held, including a header for each frame.
func (b *Buffer) Len() int { return len(b.Records()) }

// Cap returns the bytes of memory that b holds.
func (b *Buffer) Cap() int {
	if b.data == nil {
		return 0
	}
	return cap(b.data.B)
}

// Records returns all records that b holds. They are valid until b changes.
func (b *Buffer) Records() Records {
	if b.data == nil {
		return nil
	}
	return b.data.B[b.head:]
}

// After returns the records that follow the first n messages. It reports false if some have been dropped, or if there
// are fewer than n messages.
func (b *Buffer) After(n uint64) (_ Records, ok bool) {
	if n < b.first || n > b.next || b.state == truncated {
		return nil, false
	}
	rest := b.Records()
	for range n - b.first {
		rest = rest.skipMessage()
	}
	return rest, true
}

// DropBefore drops all complete messages whose number is below n, counting from 0.
func (b *Buffer) DropBefore(n uint64) {
	rest := b.Records()
	for ; b.first < min(n, b.next); b.first++ {
		rest = rest.skipMessage()
	}
	b.keep(len(rest))
}

// Trim drops the oldest complete messages until at most limit bytes are held, or none is left.
func (b *Buffer) Trim(limit int) {
	rest := b.Records()
	for ; len(rest) > limit && b.first < b.next; b.first++ {
		rest = rest.skipMessage()
	}
	b.keep(len(rest))
}

// keep drops all but the last n bytes. If little remains, it moves the rest into a smaller buffer.
func (b *Buffer) keep(n int) {
	switch old := b.data; {
	case old == nil:
	case n == 0:
		b.data, b.head = nil, 0
		buffers.Put(old)
	case n < cap(old.B)/8:
		b.data, b.head = buffers.Clone(old.B[len(old.B)-n:]), 0
		buffers.Put(old)
	default:
		b.head = int32(len(old.B) - n)
	}
}

// Truncate drops everything. The rest of an incomplete message will be counted, but not stored.
func (b *Buffer) Truncate() {
	b.keep(0)
	if b.first, b.partial = b.next, 0; b.state == recording {
		b.state = truncated
	}
}

// Skip counts f without storing it, and drops everything before it.
func (b *Buffer) Skip(f *wsproto.Frame) {
	b.Truncate()
	b.state = truncated
	b.Append(f)
}

// DropPartial discards the incomplete message, as if it had never begun.
func (b *Buffer) DropPartial() {
	if b.data != nil {
		b.data.B = b.data.B[:len(b.data.B)-int(b.partial)]
		b.keep(b.Len())
	}
	b.state, b.partial = between, 0
}

// A Snapshot carries a [Buffer] across a binary upgrade. Its field names are part of the snapshot format.
type Snapshot struct {
	First, Count         uint64
	Records              []byte
	InMessage, Truncated bool
}

// Snapshot returns a copy of what b holds.
func (b *Buffer) Snapshot() Snapshot {
	return Snapshot{b.first, b.next, slices.Clone(b.Records()), b.InMessage(), b.state == truncated}
}

// Restore returns the buffer that s describes.
func (s *Snapshot) Restore() Buffer {
	b := Buffer{first: s.First}
	b.next = b.first
	Records(s.Records).Each(b.Append)
	if b.next != s.Count { // renumber: Count is authoritative, and First may be outdated
		b.first, b.next = s.Count-(b.next-b.first), s.Count
	}
	if s.Truncated || s.InMessage && b.state == between {
		b.Truncate()
		b.state = truncated
	}
	return b
}
