package compression

import (
	"github.com/klauspost/compress/flate"

	"github.com/kzfast/kzfast/internal/util/checked"
)

const (
	// shortPiece is the size in bytes of the longest piece that uses a History. Longer text shrinks without one.
	shortPiece = 512
	// historyBytes is the capacity of a History. It is less than the memory that the response's connections use.
	historyBytes = 2 << 10
	// historyLevel is the lowest deflate level at which the library looks for matches in inputs under 128 bytes. A
	// piece takes about 20 µs.
	historyLevel = 7
)

// A History holds the latest short pieces of one stream, so that the next can refer to them. The zero value is valid at
// any point of a stream, so snapshots leave it out.
type History struct{ recent []byte }

func (h *History) add(piece []byte) {
	if h.recent == nil {
		h.recent = make([]byte, 0, historyBytes)
	}
	excess := max(len(h.recent)+len(piece)-historyBytes, 0)
	h.recent = append(append(h.recent[:0], h.recent[excess:]...), piece...)
}

// AppendNext is like Append, for a body that may arrive in short writes. Once h is in use, all further data of s must
// go through AppendNext. Only gzip uses h.
func (e *Encoder) AppendNext(dst []byte, s *Stream, h *History, content []byte) []byte {
	if checked.Enabled {
		checked.Inspect(content)
	}
	switch {
	case len(content) == 0:
		return dst
	case s.Coding != Gzip || len(content) > shortPiece:
		h.recent = h.recent[:0]
		return e.Append(dst, s, content)
	case e.shortFlate == nil:
		e.shortFlate = must(flate.NewWriter(nil, historyLevel))
	}
	dst = e.appendDeflate(s.appendHeader(dst), s, e.shortFlate, h.recent, content)
	h.add(content)
	return dst
}
