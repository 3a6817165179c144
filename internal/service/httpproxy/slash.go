package httpproxy

import (
	"bytes"
	"hash/crc32"
	"net/http"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// The twin of a URL differs from it only in the trailing slash. Many servers redirect from one to the other.

// twinDigest returns the digest of the request's URL with the trailing slash toggled. subpath is the path after the
// accept path.
func twinDigest(subpath, query []byte) uint32 { return digest(subpath, query) ^ 1 }

// digest returns a checksum of path and query, whose lowest bit says whether the path ends in a slash.
func digest(path, query []byte) uint32 {
	path, hasSlash := bytes.CutSuffix(path, []byte{'/'})
	sum := crc32.Update(crc32.ChecksumIEEE(path)+1, crc32.IEEETable, query) << 1
	if hasSlash {
		sum |= 1
	}
	return sum
}

// isTwin reports whether target, a path below the connect URI's with an optional query, is the twin of the request.
func (h LocationHints) isTwin(target string) bool {
	path, query, _ := strings.Cut(target, "?")
	return h.Twin == digest([]byte(path), []byte(query))
}

// ServesRoot reports whether a request for /app may be redirected to the accept URI /app/. It is false while the
// backend redirects /app/ back to /app, which would loop. It is safe for any goroutine.
func (s *acceptHandler) ServesRoot([]byte) bool { return !s.accept.dropsSlash.Load() }

// watchRoot records, from a response for the accept path itself, whether the backend redirects to that path without its
// trailing slash. fields are the response headers after rewriting.
func (s *acceptHandler) watchRoot(c *connection, status int, fields []http1.Field) {
	a := &s.accept
	switch status {
	case http.StatusOK:
		if a.dropsSlash.Load() {
			a.dropsSlash.Store(false)
		}
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		if c.req.noRetry && status < http.StatusTemporaryRedirect { // After a 301 or 302, clients turn a POST into a GET, so this is no redirect loop.
			return
		}
		location, _ := http1.Find(fields, "Location")
		to, err := (&url.URL{Host: string(c.host), Path: a.path}).Parse(string(location))
		if err != nil || to.EscapedPath()+"/" != a.path || twinDigest(nil, []byte(to.RawQuery)) != c.req.hints.Twin {
			return
		}
		if strings.EqualFold(to.Hostname(), a.host) || http1.IsOneOf([]byte(to.Host), string(c.host), string(c.public)) {
			a.dropsSlash.Store(true)
		}
	}
}
