package replay

import (
	"sync"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/checked"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	// blockSize is the largest capacity of a block, in bytes.
	blockSize = 4 << 10
	// blockOverhead is the memory that a block uses in addition to its data buffer, in bytes.
	blockOverhead = 48
	// maxSlack is the memory that a [History] may hold beyond the limit that it was trimmed to.
	maxSlack = 10 << 10
)

// A History is a [Buffer] for messages that are rarely read again. It keeps them in small blocks, so that its memory
// stays close to their size and dropping copies nothing. Reading copies instead. The zero value is empty.
type History struct {
	newest      *block // blocks form a ring, so newest.next is the oldest; nil if nothing is held
	first, next uint64 // the complete messages in [first, next) are held
	size        int32  // the total size of the records, in bytes
	memory      int32
	partial     int32
	state       state
}

// A block holds whole records. A frame that does not fit is split into chunks.
type block struct {
	data *buffers.Buffer
	head int // bytes at the front of data that have been dropped
	next *block
}

var blocks = sync.Pool{New: func() any { return new(block) }}

// Append adds a message, a fragment or a chunk.
func (h *History) Append(f *wsproto.Frame) {
	if h.state != truncated {
		h.record(*f)
	}
	if !f.Last() {
		return
	}
	if h.next++; h.state == truncated {
		h.first = h.next
	}
	h.state, h.partial = between, 0
}

func (h *History) record(f wsproto.Frame) {
	h.state = recording
	for rest, more := f.Data, true; more; more = len(rest) > 0 {
		if h.newest == nil || len(h.newest.data.B)+headSize >= blockSize {
			h.addBlock(headSize + len(rest))
		}
		data := h.newest.data
		n, before := min(len(rest), blockSize-headSize-len(data.B)), cap(data.B)
		f.Data, rest = rest[:n], rest[n:]
		AppendRecord(data, &f)
		f.Off += int64(n)
		h.memory += int32(cap(data.B) - before)
		h.size += int32(headSize + n)
		h.partial += int32(headSize + n)
	}
}

// addBlock appends an empty block. The first block is only large enough for size bytes, so that a quiet stream uses
// little memory. Later blocks have the full blockSize.
func (h *History) addBlock(size int) {
	b := blocks.Get().(*block)
	if h.newest == nil {
		b.data, b.next = buffers.Get(min(size, blockSize)), b
	} else {
		b.data, b.next, h.newest.next = buffers.Get(blockSize), h.newest.next, b
	}
	h.newest = b
	h.memory += int32(cap(b.data.B) + blockOverhead)
}

func (h *History) dropBlock() {
	b := h.newest.next
	if h.newest.next = b.next; b == h.newest {
		h.newest = nil
	}
	h.memory -= int32(cap(b.data.B) + blockOverhead)
	buffers.Put(b.data)
	*b = block{}
	if checked.Enabled {
		checked.Hold(b)
		return
	}
	blocks.Put(b)
}

// dropMessage drops the oldest message, which must be complete.
func (h *History) dropMessage() {
	for f := (wsproto.Frame{}); !f.Last(); {
		b := h.newest.next
		b.head = len(b.data.B) - len(Records(b.data.B[b.head:]).Next(&f))
		if h.size -= int32(headSize + len(f.Data)); b.head == len(b.data.B) {
			h.dropBlock()
		}
	}
	h.first++
}

// First returns the number of messages that have been dropped.
func (h *History) First() uint64 { return h.first }

// Count returns the number of complete messages, including dropped ones.
func (h *History) Count() uint64 { return h.next }

// PartialLen returns the number of bytes held of the incomplete message.
func (h *History) PartialLen() int { return int(h.partial) }

// Len returns the number of bytes held, but no less than Cap minus maxSlack, so that a limit on Len also bounds the
// memory.
func (h *History) Len() int { return int(max(h.size, h.memory-maxSlack)) }

// Cap returns the bytes of memory that h holds.
func (h *History) Cap() int { return int(h.memory) }

// Records returns a copy of all records in the history.
func (h *History) Records() Records {
	if h.newest == nil {
		return nil
	}
	all := make(Records, 0, h.size)
	for b := h.newest.next; len(all) < int(h.size); b = b.next {
		all = append(all, b.data.B[b.head:]...)
	}
	return all
}

// After is like [Buffer.After], but returns a copy.
func (h *History) After(n uint64) (_ Records, ok bool) {
	flat := Buffer{data: &buffers.Buffer{B: h.Records()}, first: h.first, next: h.next, state: h.state}
	return flat.After(n)
}

// DropBefore drops all complete messages whose number is below n, counting from 0.
func (h *History) DropBefore(n uint64) {
	for h.first < min(n, h.next) {
		h.dropMessage()
	}
}

// KeepLast drops the messages that lie entirely before the last n bytes of payload.
func (h *History) KeepLast(n uint64) {
	var behind uint64
	for f := range h.frames {
		behind += uint64(len(f.Data))
	}
	first := h.first
	for f := range h.frames {
		if behind -= uint64(len(f.Data)); behind >= n && f.Last() {
			first++
		}
	}
	h.DropBefore(first)
}

func (h *History) frames(yield func(wsproto.Frame) bool) {
	var f wsproto.Frame
	for b, more := h.newest, h.newest != nil; more; more = b != h.newest {
		b = b.next
		for rest := Records(b.data.B[b.head:]); len(rest) > 0; {
			if rest = rest.Next(&f); !yield(f) {
				return
			}
		}
	}
}

// Trim drops the oldest complete messages until Len is at most limit, or none is left.
func (h *History) Trim(limit int) {
	for h.Len() > limit && h.first < h.next {
		h.dropMessage()
	}
}

// Truncate drops everything. The rest of an incomplete message will be counted, but not stored.
func (h *History) Truncate() {
	for h.newest != nil {
		h.dropBlock()
	}
	if h.first, h.size, h.partial = h.next, 0, 0; h.state == recording {
		h.state = truncated
	}
}

// Snapshot returns a copy of what h holds.
func (h *History) Snapshot() Snapshot {
	return Snapshot{h.first, h.next, h.Records(), h.state != between, h.state == truncated}
}

// RestoreHistory returns the history that s describes.
func (s *Snapshot) RestoreHistory() History {
	flat := s.Restore()
	h := History{first: flat.first, next: flat.first}
	flat.Records().Each(h.Append)
	h.state = flat.state
	flat.Truncate()
	return h
}
