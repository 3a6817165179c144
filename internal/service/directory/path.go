package directory

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// A target is a request path in the terms of the base directory.
type target struct {
	sent    string // the request path as it came
	name    string // slash-separated, without dot segments; "." is the base itself
	escaped string // the request path, prefix included, without trailing slash, safe in a Location
	slash   bool   // the request path ended in a slash
	hidden  bool   // some element of name begins with a dot, other than .well-known as the first
	unnamed bool   // with status 400: it has an escaped slash or a backslash, as a route may; no other field is set
	depth   int    // elements of name
}

// wellKnown is the directory in which other sites and programs look for a site's metadata (RFC 8615).
const wellKnown = ".well-known"

func (t target) isWellKnown() bool { return strings.HasPrefix(t.name+"/", wellKnown+"/") }

// isPlain reports whether path is a slash and then a name as it stands: no element is empty, escaped or hidden.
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
	var room [2][8]string
	names, raw := room[0][:0], room[1][:0]
	for s := range strings.SplitSeq(escaped, "/") {
		name, err := url.PathUnescape(s)
		if err != nil || name == ".." || strings.Contains(name, "\x00") {
			return target{}, http.StatusBadRequest
		}
		t.unnamed = t.unnamed || strings.Contains(name, "/") || strings.Contains(name, `\`)
		if name == "" || name == "." {
			continue
		}
		names = append(names, name)
		raw = append(raw, s)
	}
	if len(names) < len(prefix) || !slices.Equal(names[:len(prefix)], prefix) {
		return target{}, http.StatusNotFound
	}
	t.escaped = "/" + strings.Join(raw, "/")
	names = names[len(prefix):]
	t.depth = len(names)
	for i, name := range names {
		t.hidden = t.hidden || name[0] == '.' && (i > 0 || name != wellKnown)
	}
	if t.unnamed {
		return target{unnamed: len(names) > 0 && names[0][0] != '.'}, http.StatusBadRequest
	}
	t.name = "."
	if len(names) > 0 {
		t.name = strings.Join(names, "/")
	}
	return t, 0
}
