package compression

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// MinLength is the size in bytes of the shortest body that is compressed. A shorter one fits into one packet with its
// head anyway.
const MinLength = 512

var (
	nameContentEncoding = []byte("Content-Encoding")
	// Vary is the header of a response that depends on Accept-Encoding.
	Vary = http1.Field{Name: []byte("Vary"), Value: []byte("Accept-Encoding")}
	// digests are the headers and trailers that compression would falsify.
	digests = []string{"Content-Digest", "Repr-Digest", "Digest", "Content-MD5"}
)

// An Offer holds the facts about a request that decide how its response is compressed. The zero value disables
// compression.
type Offer struct {
	Enabled     bool
	Coding      Coding // Identity if the client accepts no coding that an Encoder can produce
	Revalidates bool   // If-None-Match names a response that was compressed with Coding

	AmbiguousRange bool // If-Range may stem from a compressed response: see [Offer.RejectsRange]

	acceptsGzip bool // not saved in snapshots; a restored Offer falls back to Coding
}

// Negotiate returns the offer for a request, and restores the entity tags in its conditions: see [markTag]. A client
// of HTTP/1.0 gets no compression, because without chunks it could not tell a complete response from a truncated one.
func Negotiate(request []http1.Field, isHTTP10 bool) Offer {
	o := Offer{Enabled: true}
	if !isHTTP10 {
		accepted := Accept(request)
		o.Coding, o.acceptsGzip = accepted.encodable(), slices.Contains(accepted[:], Gzip)
	}
	for i := range request {
		switch f := &request[i]; {
		case http1.EqualFold(f.Name, "If-None-Match"):
			restored := restoreTags(f.Value, o.Coding)
			f.Value, o.Revalidates = restored, o.Revalidates || len(restored) != len(f.Value)
		case http1.EqualFold(f.Name, "If-Match"):
			f.Value = restoreTags(restoreTags(f.Value, Gzip), Zstd)
		case o.Coding != Identity && isAmbiguousIfRange(f):
			o.AmbiguousRange = true
		}
	}
	return o
}

// Respond chooses the coding of a response, and returns its header fields, which it changes in place. length is the
// size of the body in bytes, or negative if unknown. With any coding but Identity the caller must frame the body: the
// fields have neither Content-Length nor Transfer-Encoding.
func (o Offer) Respond(status int, fields []http1.Field, length int64) ([]http1.Field, Coding) {
	coding, varies := o.Choose(status, fields, length)
	switch {
	case !varies:
		return fields, Identity
	case coding != Identity:
		return append(AddVary(o.rewriteFields(fields)), coding.Field()), coding
	case status == 304 && o.Revalidates:
		fields = o.rewriteFields(fields)
	}
	return AddVary(fields), Identity
}

// Choose returns the coding that Respond would choose, without changing fields. varies reports whether the response
// depends on Accept-Encoding.
func (o Offer) Choose(status int, fields []http1.Field, length int64) (coding Coding, varies bool) {
	switch {
	case !o.Enabled, status == 204, status == 205, !isTransformable(fields):
		return Identity, false
	case status == 304: // a 304 need not have a Content-Type
		return Identity, true
	case !IsCompressible(contentType(fields)):
		return Identity, false
	case status == 206: // a range counts uncompressed bytes
		return Identity, true
	case length >= 0 && length < MinLength:
		return Identity, false
	}
	return o.Coding, true
}

// rewriteFields marks the ETag as that of a compressed response, and removes the fields that apply only to the
// uncompressed body.
func (o Offer) rewriteFields(fields []http1.Field) []http1.Field {
	for i := range fields {
		if f := &fields[i]; http1.EqualFold(f.Name, "ETag") {
			f.Value = markTag(f.Value, o.Coding)
		}
	}
	return slices.DeleteFunc(fields, func(f http1.Field) bool {
		return http1.IsOneOf(f.Name, "Content-Length", "Transfer-Encoding", "Accept-Ranges", "Content-Encoding")
	})
}

// AddVary returns fields with a Vary that covers Accept-Encoding.
func AddVary(fields []http1.Field) []http1.Field {
	if lists(fields, "Vary", "Accept-Encoding", "*") {
		return fields
	}
	return append(fields, Vary)
}

// isTransformable reports whether a response is not encoded yet, and may be changed.
func isTransformable(fields []http1.Field) bool {
	for _, f := range fields {
		switch {
		case http1.EqualFold(f.Name, "Content-Encoding") && !http1.IsOneOf(f.Value, "", "identity"),
			http1.EqualFold(f.Name, "Transfer-Encoding") && !http1.EqualFold(f.Value, "chunked"),
			http1.IsOneOf(f.Name, digests...):
			return false
		}
	}
	return !forbidsTransform(fields) && !lists(fields, "Trailer", digests...)
}

func contentType(fields []http1.Field) []byte {
	value, _ := http1.Find(fields, "Content-Type")
	return value
}

func splitMedia(contentType []byte) (kind, subtype []byte) {
	media, _, _ := bytes.Cut(contentType, []byte{';'})
	kind, subtype, _ = bytes.Cut(bytes.TrimSpace(media), []byte{'/'})
	return kind, subtype
}

func suffixOf(subtype []byte) []byte { return subtype[bytes.LastIndexByte(subtype, '+')+1:] }

// IsCompressible reports whether a media type is text, or a binary format without compression of its own. It is false
// for text/event-stream, whose events may be single words that compression would make larger.
func IsCompressible(media []byte) bool {
	kind, subtype := splitMedia(media)
	switch {
	case http1.EqualFold(kind, "text"):
		return !http1.EqualFold(subtype, "event-stream")
	case http1.EqualFold(kind, "font"):
		return http1.IsOneOf(subtype, "ttf", "otf", "collection")
	case http1.EqualFold(kind, "image"):
		return http1.IsOneOf(subtype, "svg+xml", "x-icon", "vnd.microsoft.icon", "bmp")
	case len(subtype) >= len("grpc") && http1.EqualFold(subtype[:len("grpc")], "grpc"): // gRPC compresses its messages itself
		return false
	}
	return http1.IsOneOf(suffixOf(subtype), "json", "xml", "yaml", "x-yaml", "toml", "javascript", "x-javascript", "ecmascript",
		"ndjson", "x-ndjson", "jsonl", "json-seq", "wasm", "vnd.ms-fontobject", "x-font-ttf", "vnd.apple.mpegurl", "x-mpegurl")
}
