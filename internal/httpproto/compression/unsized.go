package compression

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A piece costs up to 10 bytes, and a short one saves none. So a body that is still being written is compressed only if it
// begins with this many bytes at once.
const (
	bulkBytes       = 2 << 10
	recordBulkBytes = 16 << 10 // for the media types of feeds, which often begin with a snapshot
)

// A Beginning is what has arrived first of a body without a Content-Length.
type Beginning struct {
	Content  []byte
	Pending  int64 // the bytes that its last chunk still lacks
	Complete bool  // there is no more
}

// IsWorthCompressing tells a document from a stream of tokens or records, which would grow. fields are the response's.
func (b Beginning) IsWorthCompressing(fields []http1.Field) bool {
	size := int64(len(b.Content)) + min(b.Pending, recordBulkBytes)
	_, subtype := splitMedia(contentType(fields))
	switch {
	case b.Complete:
		return size >= MinLength
	case http1.IsOneOf(subtype, "ndjson", "x-ndjson", "jsonl", "json-seq", "stream+json"):
		return size >= recordBulkBytes
	case size >= bulkBytes:
		return true
	}
	// A page is often flushed early. But text/html is also the type that some frameworks give to any stream.
	text := bytes.TrimLeft(b.Content, "\ufeff \t\r\n")
	return http1.EqualFold(subtype, "html") && (len(text) == 0 || text[0] == '<')
}
