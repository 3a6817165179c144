package replay

import (
	"encoding/binary"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// Records are frames, or chunks of frames, in a byte slice. The encoding is part of the upgrade snapshot:
//
//	FIN, RSV1 and opcode (1)  frame length (8)  offset (8)  data length (4)  data
type Records []byte

const (
	headSize = 1 + 8 + 8 + 4
	finBit   = 0x80
	rsv1Bit  = 0x40
)

// AppendRecord appends f to b, and returns b, or a new buffer if b is nil.
func AppendRecord(b *buffers.Buffer, f *wsproto.Frame) *buffers.Buffer {
	first := byte(f.Op)
	if f.Fin {
		first |= finBit
	}
	if f.RSV1 {
		first |= rsv1Bit
	}
	b = buffers.Grow(b, headSize+len(f.Data))
	dst := append(b.B, first)
	dst = binary.BigEndian.AppendUint64(dst, uint64(f.Len))
	dst = binary.BigEndian.AppendUint64(dst, uint64(f.Off))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(f.Data)))
	b.B = append(dst, f.Data...)
	return b
}

// Next decodes the first record into f, whose Data then aliases r, and returns the remaining records. r must not be
// empty.
func (r Records) Next(f *wsproto.Frame) (rest Records) {
	end := headSize + int(binary.BigEndian.Uint32(r[17:]))
	*f = wsproto.Frame{
		Op: wsproto.Opcode(r[0] &^ (finBit | rsv1Bit)), Fin: r[0]&finBit != 0, RSV1: r[0]&rsv1Bit != 0,
		Len: int64(binary.BigEndian.Uint64(r[1:])), Off: int64(binary.BigEndian.Uint64(r[9:])),
		Data: r[headSize:end],
	}
	return r[end:]
}

// Each calls fn with each record. The frame is valid during the call.
func (r Records) Each(fn func(*wsproto.Frame)) {
	for f := new(wsproto.Frame); len(r) > 0; {
		r = r.Next(f)
		fn(f)
	}
}

// Longest returns the size in bytes of the longest message in r, including a header for each frame.
func (r Records) Longest() (longest int) {
	var f wsproto.Frame
	for start := len(r); len(r) > 0; {
		r = r.Next(&f)
		if longest = max(longest, start-len(r)); f.Last() {
			start = len(r)
		}
	}
	return longest
}

// skipMessage returns what follows the first message, which must be complete.
func (r Records) skipMessage() Records {
	for f := (wsproto.Frame{}); !f.Last(); {
		r = r.Next(&f)
	}
	return r
}
