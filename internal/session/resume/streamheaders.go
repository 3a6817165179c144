package resume

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Uncacheable holds the headers that keep caches from storing the response to a resume request. It includes Vary
// because all requests of a stream share one URL, and the Cache API of service workers ignores no-store.
var Uncacheable = []http1.Field{noStore, varyBySession}

var (
	noStore       = http1.Field{Name: []byte("Cache-Control"), Value: []byte("no-store")}
	varyBySession = http1.Field{Name: []byte("Vary"), Value: []byte(Header)}
)

// forbidCaching keeps caches from reusing the first response of a stream, which contains its secret. Varnish and others
// store a response that has no caching headers.
func forbidCaching(fields []http1.Field) []http1.Field {
	fields = slices.DeleteFunc(fields, http1.OverridesCacheControl)
	if hasDirective(fields, "no-store") || hasDirective(fields, "no-cache") && !isCacheable(fields) {
		return fields
	}
	for i, f := range fields {
		if http1.EqualFold(f.Name, "Cache-Control") { // extend the existing header: some caches read only the first
			fields[i].Value = append(slices.Clip(f.Value), ", no-store"...)
			return fields
		}
	}
	return append(fields, noStore)
}

func hasDirective(fields []http1.Field, directive string) bool {
	return slices.ContainsFunc(fields, func(f http1.Field) bool {
		return http1.EqualFold(f.Name, "Cache-Control") && http1.ListHas(f.Value, directive)
	})
}

// withExposed adds a header to fields, and exposes it to cross-origin pages.
func withExposed(fields []http1.Field, name string, value []byte) []http1.Field {
	return append(slices.Clip(fields),
		http1.Field{Name: []byte(name), Value: value},
		http1.Field{Name: []byte("Access-Control-Expose-Headers"), Value: []byte(name)})
}

// LostFields holds the headers with which a 410 response tells the client that its stream is lost; see [Table.IsLost].
var LostFields = withExposed(nil, Header, []byte("lost"))

// SaysLost reports whether the header block of another member's response contains [LostFields].
func SaysLost(head []byte) bool { return bytes.Contains(head, []byte("\r\n"+Header+": lost\r\n")) }

// IsLost reports whether the stream of a refused resume request is gone or has no connection. After any other refusal,
// the client's old connection may still work.
func (t *Table) IsLost(r *Request) bool {
	s := t.streams[r.ID.Key]
	return r.Intent == ResumeBytes && (s == nil || r.secret.equal(&s.secret) && s.isWaiting(absent))
}

// HideRedirect renames the Location header of a 301, 302 or 303 response to Kz-Location, if it may lead to another
// origin. A browser that followed the redirect would send [Header] there, which needs a CORS preflight. The client
// library follows Kz-Location without that header.
func HideRedirect(status int, fields []http1.Field) {
	if status < http.StatusMovedPermanently || status > http.StatusSeeOther {
		return
	}
	for i, f := range fields {
		if http1.EqualFold(f.Name, "Location") && bytes.Contains(f.Value, []byte("//")) {
			fields[i].Name = []byte("Kz-Location")
		}
	}
}
