package compression

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A range counts uncompressed bytes, so it cannot resume a compressed response. Only a strong entity tag in If-Range
// proves that the client has the uncompressed body. With a date or any other tag, the response's media type decides.

// neverMatches is an If-Range value that never matches, so the server sends the whole response (RFC 9110 §13.1.5).
var neverMatches = []byte(`W/"kz"`)

func isAmbiguousIfRange(f *http1.Field) bool {
	return http1.EqualFold(f.Name, "If-Range") && !bytes.HasPrefix(f.Value, []byte{'"'})
}

// RejectsRange reports whether a response is a range that the client might append to compressed bytes. The request then
// has to be repeated after [Offer.AskForWhole].
func (o Offer) RejectsRange(status int, fields []http1.Field) bool {
	if !o.AmbiguousRange || status != 206 || !isTransformable(fields) {
		return false
	}
	media := contentType(fields)
	kind, _ := splitMedia(media)
	return len(media) == 0 || http1.EqualFold(kind, "multipart") || IsCompressible(media)
}

// AskForWhole changes a request with an ambiguous If-Range so that it gets no range.
func (o *Offer) AskForWhole(request []http1.Field) {
	for i := range request {
		if f := &request[i]; isAmbiguousIfRange(f) {
			f.Value = neverMatches
		}
	}
	o.AmbiguousRange = false
}
