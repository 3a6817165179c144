package wsproto

import (
	"bytes"
	"errors"
)

// PaceBytes is how many bytes of a compressed message are decoded between two calls of a [Pause].
const PaceBytes = 64 << 10

// A Pause lets the caller of [InflateGrowing] or [MeasurePaced] do other work in the middle of a long message. The time
// that decoding takes follows from the compressed size, not from the content: a dozen bytes make a block whose Huffman
// tables take microseconds to build. A result of false abandons the message. A nil Pause is never called.
type Pause func() bool

var errAbandoned = errors.New("message abandoned")

// A pacedReader pauses before every read of src but the first.
type pacedReader struct {
	src   *bytes.Reader
	pause Pause
}

func (r *pacedReader) Read(p []byte) (int, error) {
	if isFirst := int64(r.src.Len()) == r.src.Size(); !isFirst && !r.pause() {
		return 0, errAbandoned
	}
	return r.src.Read(p)
}

// advance pauses, now that the measure has read up to at. It reports false if there is nothing more to read, or no reason to.
func (m *measure) advance(at int) bool {
	if at > len(m.buf)-8 || !m.pause() {
		return false
	}
	m.last = min(len(m.buf)-8, at+PaceBytes)
	return true
}
