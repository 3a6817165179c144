package compression

import (
	"bytes"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

type resettableWriter interface {
	io.WriteCloser
	Reset(io.Writer)
}

// wholeEncoders pools the encoders of [Whole], by coding. Each encoder takes several megabytes, so a sync.Pool lets the
// garbage collector free the unused ones.
var wholeEncoders = [...]sync.Pool{
	Gzip: {New: func() any { return must(gzip.NewWriterLevel(nil, 7)) }},
	Zstd: {New: func() any {
		return must(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBetterCompression), zstd.WithWindowSize(1<<20),
			zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(1)))
	}},
}

// Whole compresses a body that will be sent many times, more tightly and slowly than an [Encoder]. c is Gzip or Zstd.
// It calls yield after each piece, and is not for event loops.
func Whole(c Coding, content []byte, yield func()) []byte {
	var out appender
	w := wholeEncoders[c].Get().(resettableWriter)
	w.Reset(&out)
	for piece := range slices.Chunk(content, PieceBytes) {
		_, _ = w.Write(piece) // an appender never fails
		yield()
	}
	_ = w.Close()
	w.Reset(io.Discard)
	wholeEncoders[c].Put(w)
	return bytes.Clone(out) // without spare capacity
}
