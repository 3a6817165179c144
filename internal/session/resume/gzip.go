package resume

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Browsers and HTTP libraries decode Content-Encoding before our client library sees the bytes, and cannot continue
// decoding on another connection. A client library that decodes gzip itself therefore gets the backend's compressed
// body with the coding named in Content-Type instead, and counts compressed bytes. The gateway's own compression does
// not need this, because it restarts with each resume request.

// DecodesHeader is the request header in which the client of a resumable byte stream lists its capabilities: "gzip" if
// it decompresses the body itself, and "location" if it understands [HideRedirect].
const DecodesHeader = "Kz-Decodes"

// gzipSuffix is appended to Content-Type to mark a gzip body. Content-Type is used because a web page can always read
// it, even if a proxy changes the CORS headers.
const gzipSuffix = "; kz-coding=gzip"

func decodesGzip(head *http1.Request) bool {
	return head.HasToken(DecodesHeader, "gzip") || bytes.Contains(head.RawQuery, []byte("&"+Param+"=gzip"))
}

var gzipOnly = []byte("gzip")

// PreferGzip reduces Accept-Encoding to gzip if the request accepts gzip, so that the backend chooses no other coding.
func PreferGzip(head *http1.Request) {
	fields := head.Headers()
	for i, f := range fields {
		if http1.EqualFold(f.Name, "Accept-Encoding") && http1.ListHas(f.Value, "gzip") {
			fields[i].Value = gzipOnly
		}
	}
}

// relabelGzip moves the gzip coding of a resumable response from Content-Encoding into Content-Type, and forbids caches
// and proxies to store or transform the response.
func relabelGzip(fields []http1.Field) []http1.Field {
	if contentCoding(fields) == nil {
		return fields
	}
	contentType, _ := http1.Find(fields, "Content-Type")
	fields = slices.DeleteFunc(fields, func(f http1.Field) bool { return http1.IsOneOf(f.Name, "Content-Type", "Content-Encoding") })
	return append(fields,
		http1.Field{Name: []byte("Content-Type"), Value: append(slices.Clip(contentType), gzipSuffix...)},
		http1.Field{Name: []byte("Cache-Control"), Value: []byte("no-store, no-transform")},
		http1.Field{Name: []byte("Vary"), Value: []byte(DecodesHeader)}) // for service workers, which may ignore no-store
}
