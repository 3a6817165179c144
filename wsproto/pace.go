package wsproto

import (
	"bytes"
	"errors"
)

// PaceBytes is how many bytes of a compressed message are decoded between two calls of a [Pause].
const PaceBytes = 64 << 10

// A Pause is a callback that lets the caller of [InflateGrowing] or [Measure] do other work in the middle of a
// long message. Returning false abandons the message. A nil Pause is never called.
//
// Calls are spaced by compressed bytes rather than decompressed bytes, because even a block of a dozen bytes has
// Huffman tables that take microseconds to build.
type Pause func() bool

var errAbandoned = errors.New("message abandoned")

// A pacedReader calls pause before every read of src except the first.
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

// advance calls the pause callback once the input has been read up to the offset at, and then allows another PaceBytes
// to be read. It reports false if the input is exhausted or the callback abandons the message.
func (m *measure) advance(at int) bool {
	if at > len(m.buf)-8 || !m.pause() {
		return false
	}
	m.last = min(len(m.buf)-8, at+PaceBytes)
	return true
}
