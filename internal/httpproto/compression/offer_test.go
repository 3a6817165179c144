package compression

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// parse reads header lines that "|" separates, and format writes them.
func parse(lines string) (fields []http1.Field) {
	for line := range strings.SplitSeq(lines, "|") {
		name, value, _ := strings.Cut(line, ": ")
		fields = append(fields, http1.Field{Name: []byte(name), Value: []byte(value)})
	}
	return fields
}

func format(fields []http1.Field) string {
	var lines []string
	for _, f := range fields {
		lines = append(lines, fmt.Sprintf("%s: %s", f.Name, f.Value))
	}
	return strings.Join(lines, "|")
}

func TestAcceptOrdersCodings(t *testing.T) {
	for value, want := range map[string]Accepted{
		"":                                   {},
		"deflate, compress":                  {},
		"gzip":                               {Gzip},
		"X-GZIP":                             {Gzip},
		"gzip, deflate, br, zstd":            {Brotli, Zstd, Gzip},
		"zstd;q=0.5 ,, gzip ; Q=0.501":       {Gzip, Zstd},
		"gzip;q=0":                           {},
		"gzip;q=0.000, zstd;q=0.001":         {Zstd},
		"*":                                  {Gzip, Zstd, Brotli},
		"*;q=0":                              {},
		"*, gzip;q=0":                        {Zstd, Brotli},
		"*;q=0, zstd":                        {Zstd},
		"*;q=0.1, br;q=0.2":                  {Brotli, Gzip, Zstd},
		"identity":                           {},
		"identity;q=0":                       {},
		"identity, gzip":                     {Gzip},
		"identity, gzip;q=0.9":               {},
		"identity;q=0.5, gzip;q=0.4, zstd":   {Zstd},
		"gzip;q=x, zstd;q=2, br;q=NaN":       {},
		"gzip|accept-encoding: zstd":         {Zstd, Gzip},
		"gzip|Cache-Control: no-cache":       {Gzip},
		"gzip|Cache-Control: a,No-Transform": {},
	} {
		if got := Accept(parse("Accept-Encoding: " + value)); got != want {
			t.Errorf("%q: got %v, want %v", value, got, want)
		}
	}
}

func TestRespondRewritesTheHead(t *testing.T) {
	const html, vary, gzipped = "Content-Type: text/html", "|Vary: Accept-Encoding", "|Content-Encoding: gzip"
	for _, c := range []struct {
		name, request string
		status        int
		length        int64
		fields, want  string // want "" is unchanged
	}{
		{name: "framing and ranges", fields: html + "|Content-Length: 512|Accept-Ranges: bytes", length: MinLength, want: html + vary + gzipped},
		{name: "chunks", fields: html + "|Transfer-Encoding: chunked", want: html + vary + gzipped},
		{name: "error page", status: 404, fields: html, want: html + vary + gzipped},
		{name: "no brotli encoder", request: "Accept-Encoding: br", fields: html, want: html + vary},
		{name: "not accepted", request: "Host: a", fields: html + `|ETag: "x"`, want: html + `|ETag: "x"` + vary},
		{name: "strong tag", fields: html + `|etag: "x"`, want: html + `|etag: W/"x-kz-gzip"` + vary + gzipped},
		{name: "weak tag", fields: html + `|ETag: W/"x"`, want: html + `|ETag: W/"x"` + vary + gzipped},
		{name: "other Vary", fields: html + "|Vary: Cookie", want: html + "|Vary: Cookie" + vary + gzipped},
		{name: "same Vary", fields: html + "|Vary: a, accept-encoding", want: html + "|Vary: a, accept-encoding" + gzipped},
		{name: "Vary star", fields: html + "|Vary: *", want: html + "|Vary: *" + gzipped},
		{name: "identity", fields: html + "|Content-Encoding: identity", want: html + vary + gzipped},
		{name: "range", status: 206, length: 1, fields: html + `|ETag: "x"`, want: html + `|ETag: "x"` + vary},
		{name: "304 of the original", status: 304, request: `Accept-Encoding: gzip|If-None-Match: "x"`, fields: `ETag: "x"`, want: `ETag: "x"` + vary},
		{name: "304 of the compressed", status: 304, request: `Accept-Encoding: gzip|If-None-Match: W/"x-kz-gzip"`,
			fields: `ETag: "x"|Content-Length: 900`, want: `ETag: W/"x-kz-gzip"` + vary},
		{name: "no content", status: 204, fields: html},
		{name: "short", length: MinLength - 1, fields: html},
		{name: "encoded", fields: html + "|Content-Encoding: br"},
		{name: "transfer coding", fields: html + "|Transfer-Encoding: gzip, chunked"},
		{name: "no-transform", fields: html + "|Cache-Control: public|Cache-Control: max-age=1, no-transform"},
		{name: "digest", fields: html + "|Content-Digest: sha-256=:AA==:"},
		{name: "digest in a trailer", fields: html + "|Trailer: Repr-Digest"},
	} {
		offer := Negotiate(parse(cmp.Or(c.request, "Accept-Encoding: gzip")), false)
		fields, coding := offer.Respond(cmp.Or(c.status, 200), parse(c.fields), cmp.Or(c.length, -1))
		if got, want := format(fields), cmp.Or(c.want, c.fields); got != want || (coding == Gzip) != strings.HasSuffix(c.want, gzipped) {
			t.Errorf("%s: got %q with %v, want %q", c.name, got, coding, want)
		}
	}
}

func TestMediaTypes(t *testing.T) {
	for want, list := range map[bool][]string{
		true: {"text/css", "Text/HTML ; charset=utf-8", "application/json", "application/problem+json", "application/x-ndjson",
			"application/javascript", "application/wasm", "application/atom+xml", "image/svg+xml", "font/ttf"},
		false: {"", "json", "text/event-stream;charset=utf-8", "image/png", "font/woff2", "video/mp4", "application/zip", "application/octet-stream",
			"application/grpc+json", "multipart/byteranges; boundary=a+json"},
	} {
		for _, media := range list {
			if got := IsCompressible([]byte(media)); got != want {
				t.Errorf("%q: got %v", media, got)
			}
		}
	}
}

func TestConditionsGetTheirOriginalTags(t *testing.T) {
	for line, want := range map[string]string{
		`If-None-Match: W/"x-kz-gzip"`:                      `If-None-Match: "x"`,
		`If-None-Match: "a", W/"b,c-kz-gzip",W/"d-kz-gzip"`: `If-None-Match: "a", "b,c","d"`,
		`If-Match: W/"x-kz-zstd", W/"y-kz-gzip"`:            `If-Match: "x", "y"`,
		`If-None-Match: W/"x-kz-zstd"`:                      "", // this client cannot use that response
		`If-None-Match: W/"a", "x-kz-gzip", -kz-gzip"`:      "",
		`If-Range: W/"x-kz-gzip"`:                           `If-Range: W/"kz"`, // a range of the original must not follow compressed bytes
		`If-Range: Sun, 06 Nov 1994 08:49:37 GMT`:           `If-Range: W/"kz"`,
		`If-Range: unquoted`:                                `If-Range: W/"kz"`,
		`If-Range: "x"`:                                     "",
	} {
		request := parse(line + "|Accept-Encoding: gzip")
		if offer := Negotiate(request, false); offer.AmbiguousRange {
			offer.AskForWhole(request)
		}
		if got := format(request[:1]); got != cmp.Or(want, line) {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

func FuzzRequestHeaders(f *testing.F) {
	f.Add("gzip;q=0.5, *", `W/"x-kz-gzip", -kz-gzip"`)
	f.Fuzz(func(t *testing.T, accept, tags string) {
		list := Accept(parse("Accept-Encoding: " + accept))
		if i := slices.Index(list[:], Identity); i >= 0 && slices.Max(list[i:]) != Identity {
			t.Errorf("%q: a gap in %v", accept, list)
		}
		if got := restoreTags([]byte(tags), Gzip); len(got) > len(tags) {
			t.Errorf("%q has grown to %q", tags, got)
		}
		if tag := `"` + tags + `"`; !strings.Contains(tags, `"`) {
			if got := restoreTags(markTag([]byte(tag), Zstd), Zstd); string(got) != tag {
				t.Errorf("%s came back as %s", tag, got)
			}
		}
	})
}
