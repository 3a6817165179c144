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

// twinDigest identifies the twin of a request without copying it. below is what follows the accept's path.
func twinDigest(below, query []byte) uint32 { return digest(below, query) ^ 1 }

// digest returns a checksum whose lowest bit stands for the trailing slash.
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

// ServesRoot reports whether a request for /app may be redirected to the accept /app/: not while the backend redirects back.
// It is safe for any goroutine.
func (s *site) ServesRoot([]byte) bool { return !s.accept.dropsSlash.Load() }

// watchRoot learns from a response for the accept's own path whether the backend removes its slash. fields are as the client
// gets them.
func (s *site) watchRoot(c *connection, status int, fields []http1.Field) {
	a := &s.accept
	switch status {
	case http.StatusOK:
		if a.dropsSlash.Load() {
			a.dropsSlash.Store(false)
		}
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		if c.req.noRetry && status < http.StatusTemporaryRedirect { // a POST continues as a GET, which is no loop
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
