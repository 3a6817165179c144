package fixed

import (
	"bytes"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A target is a redirect location, split at the points where a request's path and query are inserted.
type target struct {
	base     string // up to the end of the path
	query    string // with its question mark; "" for none
	fragment string // with its hash sign; "" for none
	replaced string // the prefix of a request's path that base replaces
}

// newTarget splits location, which [url.Parse] must accept. accept is the path of the accept URI.
func newTarget(location, accept string) *target {
	t := &target{base: location, replaced: accept}
	if i := strings.IndexByte(t.base, '#'); i >= 0 {
		t.base, t.fragment = t.base[:i], t.base[i:]
	}
	if i := strings.IndexByte(t.base, '?'); i >= 0 {
		t.base, t.query = t.base[:i], t.base[i:]
	}
	if u, _ := url.Parse(t.base); u.Path == "" {
		t.base, t.replaced = t.base+"/", "/"
	}
	return t
}

// location returns where a request with that path and query, both as sent, is redirected to.
func (t *target) location(path, query []byte) []byte {
	dst := make([]byte, 0, len(t.base)+len(path)+len(t.query)+len(query)+len(t.fragment)+len("/?"))
	dst = append(dst, t.base...)
	below := http1.Below(path, t.replaced)
	if len(below) > 0 && !strings.HasSuffix(t.base, "/") {
		dst = append(dst, '/')
	}
	if !strings.HasSuffix(t.replaced, "/") {
		below = bytes.TrimPrefix(below, []byte{'/'})
	}
	if t.base == "/" { // browsers would read a location that starts with "//" as a host name
		below = bytes.TrimLeft(below, "/")
	}
	dst = append(appendEscaped(dst, below), t.query...)
	switch {
	case len(query) == 0:
	case t.query == "":
		dst = appendEscaped(append(dst, '?'), query)
	default:
		dst = appendEscaped(append(dst, '&'), query)
	}
	return append(dst, t.fragment...)
}

// appendEscaped escapes what a header cannot carry, the hash sign, and the backslash, which browsers read as a slash.
func appendEscaped(dst, text []byte) []byte {
	const hex = "0123456789ABCDEF"
	for _, c := range text {
		if c <= ' ' || c > '~' || c == '#' || c == '\\' {
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}
