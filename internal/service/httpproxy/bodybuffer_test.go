package httpproxy

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestBodyBufferDecodesChunksCutAnywhere(t *testing.T) {
	long := strings.Repeat("x", pieceBytes-8) // the framing behind it straddles two pieces
	for _, c := range []struct {
		sent, content string
		hasTrailers   bool
	}{
		{"0\r\n\r\n", "", false},
		{"3;a=b\r\nabc\r\n2\r\n\r\n\r\n000\r\n\r\n", "abc\r\n", false},
		{"1\r\na\r\n0\r\nSum: 0\r\n\r\n", "a", true},
		{"fff8\r\n" + long + "\r\n2\r\nyz\r\n0\r\n\r\n", long + "yz", false},
	} {
		for cut := max(len(c.sent)-40, 0); cut <= len(c.sent); cut++ {
			chunked := http1.BodyOf(&http1.Request{Chunked: true})
			b := &bodyBuffer{usage: new(BufferUsage), framing: chunked}
			for _, part := range []string{c.sent[:cut], c.sent[cut:]} {
				b.push([]byte(part))
				b.measure([]byte(part))
				b = b.snapshot().restore(new(BufferUsage))
			}
			if b.Length != int64(len(c.content)) || b.HasTrailers != c.hasTrailers || b.usage.Load() != int64(len(c.sent)) {
				t.Fatalf("%.40q cut at %d: %+v, usage %d", c.sent, cut, b.BufferState, b.usage.Load())
			}
			got := ""
			for b.Decoding, b.framing = true, chunked; len(b.pieces) > 0; {
				got += string(b.pop().B)
			}
			if got != c.content || b.usage.Load() != 0 {
				t.Fatalf("%.40q cut at %d: decoded %.40q, usage %d", c.sent, cut, got, b.usage.Load())
			}
		}
	}
}
