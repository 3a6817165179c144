package resume

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A runtime decodes a Content-Encoding before a client library sees the bytes, and cannot continue that on another
// connection. So a library that decodes gzip itself gets a backend's compressed body under another label, and counts the
// compressed bytes. Our own compression needs none of this: it starts anew with each return.

// DecodesHeader lists what the client of a [BeginBytes] handles itself: "gzip", and "location" for [HideRedirect].
const DecodesHeader = "Kz-Decodes"

// gzipSuffix goes into Content-Type, which a page can read whatever a proxy does to the CORS headers.
const gzipSuffix = "; kz-coding=gzip"

func decodesGzip(head *http1.Request) bool {
	return head.HasToken(DecodesHeader, "gzip") || bytes.Contains(head.RawQuery, []byte("&"+Param+"=gzip"))
}

var gzipOnly = []byte("gzip")

// PreferGzip keeps a backend from choosing another coding, if the request accepts gzip.
func PreferGzip(head *http1.Request) {
	fields := head.Headers()
	for i, f := range fields {
		if http1.EqualFold(f.Name, "Accept-Encoding") && http1.ListHas(f.Value, "gzip") {
			fields[i].Value = gzipOnly
		}
	}
}

// relabelGzip moves the coding of a qualified response into its Content-Type, and forbids storing or compressing the result.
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
