package directory

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// A target is a request path that has been resolved against the base directory.
type target struct {
	sent    string // sent is the request path as the client sent it.
	name    string // name is the relative file path, slash-separated and without dot segments. "." is the base itself.
	escaped string // escaped is the request path with its prefix and no trailing slash. It is safe in a Location.
	slash   bool   // The request path ended in a slash.
	hidden  bool   // An element of name begins with a dot, other than a leading .well-known.
	unnamed bool   // The path has an escaped slash or a backslash, so only the fallback can serve it. No other field is set.
	depth   int    // depth is the number of elements in name.
}

// wellKnown is the directory in which other sites and programs look for a site's metadata (RFC 8615).
const wellKnown = ".well-known"

func (t target) isWellKnown() bool { return strings.HasPrefix(t.name+"/", wellKnown+"/") }

// isPlain reports whether path can be used as a file name without decoding: it starts with a slash, and no element is
// empty, escaped or hidden.
func isPlain(path string) bool {
	for i := range len(path) {
		switch path[i] {
		case '%', '\\', 0:
			return false
		case '/':
			if i+1 == len(path) || path[i+1] == '/' || path[i+1] == '.' {
				return false
			}
		}
	}
	return strings.HasPrefix(path, "/")
}

// resolve maps an escaped request path below prefix. Status is 0, 404 for a
// path outside the prefix, or 400 for one that cannot name a file: a ".."
// segment in any spelling, or a segment that decodes to a slash, backslash or
// NUL (protocol.md §1.1, §8.1). Empty and "." segments vanish.
func resolve(prefix []string, escaped string) (t target, status int) {
	t.sent, t.slash = escaped, escaped == "" || strings.HasSuffix(escaped, "/")
	if len(prefix) == 0 && isPlain(escaped) {
		t.name, t.escaped, t.depth = escaped[1:], escaped, strings.Count(escaped, "/")
		return t, 0
	}
	raw, names := make([]byte, 0, 128), make([]byte, 0, 128) // Both get a slash before each segment.
	matched, isOutside := 0, false
	for s := range strings.SplitSeq(escaped, "/") {
		name, err := url.PathUnescape(s)
		if err != nil || name == ".." || strings.Contains(name, "\x00") {
			return target{}, http.StatusBadRequest
		}
		if name == "" || name == "." {
			continue
		}
		t.unnamed = t.unnamed || strings.Contains(name, "/") || strings.Contains(name, `\`)
		raw = append(append(raw, '/'), s...)
		if matched < len(prefix) {
			isOutside = isOutside || name != prefix[matched]
			matched++
			continue
		}
		t.hidden = t.hidden || name[0] == '.' && (t.depth > 0 || name != wellKnown)
		names = append(append(names, '/'), name...)
		t.depth++
	}
	switch {
	case isOutside || matched < len(prefix):
		return target{}, http.StatusNotFound
	case t.unnamed:
		return target{unnamed: t.depth > 0 && names[1] != '.'}, http.StatusBadRequest
	}
	t.escaped, t.name = cmp.Or(string(raw), "/"), "."
	if t.depth > 0 {
		t.name = string(names[1:])
	}
	return t, 0
}
