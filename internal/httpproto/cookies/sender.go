package cookies

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Sender is who asks for cookies to be set. The helper gives pages no power that their scripts do
// not have: these set cookies of their own host, and can neither read nor replace one that is HttpOnly.
type Sender struct {
	Page    bool     // a browser has sent the request; programs set what they like
	Foreign bool     // the page is of another host
	Path    []byte   // of the request, as it was sent
	Cookies [][]byte // values of its Cookie lines
}

// InBrowser reports whether a page may have sent r: browsers add such lines to every request, and no
// script can take them away, or claim the vendor's Java client's origin.
func InBrowser(r *http1.Request) bool {
	if o, _ := r.Header("Origin"); http1.HasPrefix(o, "privileged://") {
		return false
	}
	for _, name := range [...]string{"Origin", "Referer", "Sec-Fetch-Site", "Accept-Language"} {
		if _, has := r.Header(name); has {
			return true
		}
	}
	encodings, _ := r.Header("Accept-Encoding")
	return bytes.Contains(encodings, []byte("deflate")) // clients for Android send gzip alone
}

// maySet decides about a Set-Cookie value. One that would replace a cookie is refused, as that may be
// HttpOnly. The request shows those of its own path and above, and so no others may be set.
func (s *Sender) maySet(value []byte) bool {
	if !s.Page {
		return true
	}
	pair, attributes, _ := bytes.Cut(value, []byte{';'})
	name, _, _ := bytes.Cut(pair, []byte{'='})
	return !s.Foreign && !s.has(bytes.TrimSpace(name)) && s.covers(attributes)
}

func (s *Sender) has(name []byte) bool {
	for _, line := range s.Cookies {
		for pair := range bytes.SplitSeq(line, []byte{';'}) {
			if held, _, _ := bytes.Cut(pair, []byte{'='}); bytes.Equal(bytes.TrimSpace(held), name) {
				return true
			}
		}
	}
	return false
}

// covers reports whether cookies with each Path among the attributes come with requests for s.Path
// (RFC 6265 §5.1.4).
func (s *Sender) covers(attributes []byte) bool {
	for a := range bytes.SplitSeq(attributes, []byte{';'}) {
		key, path, _ := bytes.Cut(a, []byte{'='})
		if path = bytes.TrimSpace(path); !http1.EqualFold(bytes.TrimSpace(key), "Path") || len(path) == 0 || path[0] != '/' {
			continue
		}
		rest, below := bytes.CutPrefix(s.Path, path)
		if !below || len(rest) > 0 && rest[0] != '/' && path[len(path)-1] != '/' {
			return false
		}
	}
	return true
}
