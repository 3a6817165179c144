package compression

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"

	"github.com/kzfast/kzfast/internal/util/checked"
)

const (
	// PieceBytes is the maximum number of bytes compressed in one step, which takes about half a millisecond. Each
	// piece becomes one zstd block.
	PieceBytes = 64 << 10
	// gzipLevel is the highest cheap level: higher ones take much more time to save a few percent.
	gzipLevel = 4
)

const (
	gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff" // RFC 1952 §2.3: deflate, with no name or time
	gzipLast   = "\x03\x00"                                 // RFC 1951 §3.2.6: an empty final block
	zstdHeader = "\x28\xb5\x2f\xfd\x00\x38"                 // RFC 8878 §3.1.1.1: no size or checksum, and a window of 128 KiB
	zstdLast   = "\x01\x00\x00"                             // §3.1.1.2: an empty last block
)

// A Stream is the state of one compressed body between its pieces. It is stored in snapshots.
type Stream struct {
	Coding    Coding // Gzip or Zstd
	Started   bool   // the header has been written
	CRC, Size uint32 // checksum and size of the uncompressed body so far, for gzip's trailer
}

func (s *Stream) appendHeader(dst []byte) []byte {
	if s.Started {
		return dst
	}
	if s.Started = true; s.Coding == Gzip {
		return append(dst, gzipHeader...)
	}
	return append(dst, zstdHeader...)
}

// AppendEnd appends the bytes that complete the body. Without them a decoder reports that it is truncated.
func (s *Stream) AppendEnd(dst []byte) []byte {
	if dst = s.appendHeader(dst); s.Coding == Zstd {
		return append(dst, zstdLast...)
	}
	dst = binary.LittleEndian.AppendUint32(append(dst, gzipLast...), s.CRC)
	return binary.LittleEndian.AppendUint32(dst, s.Size)
}

// An Encoder compresses the pieces of any number of streams. It belongs to one goroutine. The zero value is ready, and
// allocates about 1 MB for each of its compressors at first use.
type Encoder struct {
	flate      *flate.Writer
	shortFlate *flate.Writer // for pieces with a History
	out        appender      // the output of flate and shortFlate
	zstd       *zstd.Encoder
}

// Append compresses the next part of the body s and appends it to dst, flushed so that the client can decode all of it
// immediately.
func (e *Encoder) Append(dst []byte, s *Stream, content []byte) []byte {
	if checked.Enabled {
		checked.Inspect(content)
	}
	for piece := range slices.Chunk(content, PieceBytes) {
		if dst = s.appendHeader(dst); s.Coding == Zstd {
			dst = e.appendZstd(dst, piece)
			continue
		}
		if e.flate == nil {
			e.flate = must(flate.NewWriter(nil, gzipLevel))
		}
		dst = e.appendDeflate(dst, s, e.flate, nil, piece)
	}
	return dst
}

// appendDeflate compresses piece with w. before is the data that directly precedes piece, and serves as the dictionary.
func (e *Encoder) appendDeflate(dst []byte, s *Stream, w *flate.Writer, before, piece []byte) []byte {
	s.CRC, s.Size = crc32.Update(s.CRC, crc32.IEEETable, piece), s.Size+uint32(len(piece))
	e.out = dst
	w.ResetDict(&e.out, before)
	_, _ = w.Write(piece) // an appender never fails
	_ = w.Flush()
	dst, e.out = e.out, nil
	return dst
}

// appendZstd compresses piece into a zstd frame with one block, and appends only that block to dst. The block is valid
// anywhere in another frame, because the library starts each block without repeat offsets. TestPiecesFormOneStream
// checks that assumption.
func (e *Encoder) appendZstd(dst, piece []byte) []byte {
	if e.zstd == nil {
		e.zstd = must(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(PieceBytes),
			zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(1)))
	}
	start := len(dst)
	dst = e.zstd.EncodeAll(piece, dst)
	var header zstd.Header
	block := must(header.DecodeAndStrip(dst[start:]))
	block[0] &^= 1 // Last_Block
	return append(dst[:start], block...)
}

// must returns v, and panics if err is not nil. It is for calls that fail only through a bug in this package.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type appender []byte

func (a *appender) Write(p []byte) (int, error) {
	*a = append(*a, p...)
	return len(p), nil
}
