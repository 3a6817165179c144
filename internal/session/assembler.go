package session

import (
	"slices"

	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// An Assembler makes whole messages of frames, fragments and chunks, for receivers that
// know no others. The zero value is between messages and holds nothing.
type Assembler struct {
	held *buffers.Buffer // a message of which something is missing
	op   wsproto.Opcode
}

// Add takes a frame. ok says that a message is complete: payload is valid
// until Release, which must follow, or while the frame's is.
func (a *Assembler) Add(f *wsproto.Frame) (payload []byte, op wsproto.Opcode, ok bool) {
	if f.Op != wsproto.OpContinuation && f.Start() {
		a.op = f.Op
	}
	if a.held == nil && f.Whole() && f.Fin {
		return f.Data, a.op, true
	}
	a.held = AppendChunk(a.held, f)
	return a.held.B, a.op, f.Last()
}

// AppendChunk appends the data of f to b, which may be nil. It makes room for the rest of the frame too, so that the data
// need not move again, but for no more than has arrived: a header alone must not cost memory.
func AppendChunk(b *buffers.Buffer, f *wsproto.Frame) *buffers.Buffer {
	arrived := f.Off + int64(len(f.Data))
	b = buffers.Grow(b, len(f.Data)+int(min(f.Len-arrived, arrived)))
	b.B = append(b.B, f.Data...)
	return b
}

// Len is the number of bytes that are held.
func (a *Assembler) Len() int {
	if a.held == nil {
		return 0
	}
	return len(a.held.B)
}

// A KeptMessage is the part of a message that an [Assembler] has, for
// the new process.
type KeptMessage struct {
	Op   wsproto.Opcode
	Held []byte
}

func init() { columns.Register("message", new(KeptMessage)) }

// Keep returns a *KeptMessage, nil if there is nothing to keep.
func (a *Assembler) Keep() any {
	if a.held == nil {
		return nil
	}
	return &KeptMessage{a.op, slices.Clone(a.held.B)}
}

// Continue goes on with what Keep has returned; anything else is nothing.
func (a *Assembler) Continue(kept any) {
	if k, ok := kept.(*KeptMessage); ok {
		a.op, a.held = k.Op, buffers.Clone(k.Held)
	}
}

// Release drops what is held.
func (a *Assembler) Release() {
	if a.held != nil {
		buffers.Put(a.held)
		a.held = nil
	}
}
