package compression

import (
	"bytes"
	"encoding/json"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Flushing a piece costs about 6 bytes. In a streamed response, a JSON record saves more than that through its
// [History], but a single word of generated text (a token) does not.
const (
	minRecordBytes = 64      // two records of this size save more than gzip's header and trailer cost
	bulkBytes      = 2 << 10 // a first write of this size is bulk data, not word-by-word text
)

// A Beginning is the part of a body without Content-Length that arrived together with the response head.
type Beginning struct {
	Content  []byte
	Pending  int64 // bytes still missing from the current chunk
	Complete bool  // Content is the whole body
}

// RespondUnsized is like Respond, for a body that begins with b and for which Choose has returned a coding. An
// unfinished body gets gzip if the client accepts it, because the rest may arrive in short writes. The entity tag is
// still marked with o.Coding, since that is the mark that Negotiate removes.
func (o Offer) RespondUnsized(fields []http1.Field, b Beginning) ([]http1.Field, Coding) {
	coding := o.Coding
	if !b.Complete && o.acceptsGzip {
		coding = Gzip
	}
	if !b.isWorthCompressing(contentType(fields), coding) {
		return fields, Identity
	}
	return append(AddVary(o.rewriteFields(fields)), coding.Field()), coding
}

// isWorthCompressing is false for what looks like a tiny body or a stream of tokens. The choice cannot change once the
// head is sent, so it goes by the media type and the first bytes. JSON records gain only with gzip, which can refer to
// earlier writes. A short beginning of plain text or Markdown is probably a token.
func (b Beginning) isWorthCompressing(media []byte, c Coding) bool {
	size := int64(len(b.Content)) + min(b.Pending, bulkBytes)
	_, subtype := splitMedia(media)
	text := bytes.TrimLeft(b.Content, "\ufeff \t\r\n")
	switch {
	case b.Complete:
		return size >= MinLength
	case http1.IsOneOf(subtype, "ndjson", "x-ndjson", "jsonl", "json-seq", "stream+json"):
		record, _, _ := bytes.Cut(text, []byte{'\n'})
		return c == Gzip && (size >= MinLength || len(record) >= minRecordBytes)
	case size >= bulkBytes:
		return true
	case http1.IsOneOf(subtype, "plain", "markdown"):
		return false
	case len(text) == 0:
		return true
	case http1.EqualFold(subtype, "html"): // the type that some frameworks give to any stream
		return text[0] == '<'
	case http1.EqualFold(suffixOf(subtype), "json"): // after a complete JSON value, usually only the last chunk follows
		return size >= MinLength || (text[0] == '[' || text[0] == '{') && !json.Valid(text)
	}
	return true
}
