package cookies

import (
	"bytes"
	"slices"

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

// permitted returns the Set-Cookie values that s may set. One that would replace a cookie is refused, as that may be
// HttpOnly. The request shows those of its own path and above, and so no others may be set.
func (s *Sender) permitted(values [][]byte) [][]byte {
	if !s.Page {
		return values
	}
	if s.Foreign {
		return nil
	}
	held := s.held(values)
	return slices.DeleteFunc(values, func(value []byte) bool {
		_, attributes, _ := bytes.Cut(value, []byte{';'})
		return held[string(nameOf(value))] || !s.covers(attributes)
	})
}

// held reports for the name of each value whether the request has a cookie of that name.
func (s *Sender) held(values [][]byte) map[string]bool {
	held := make(map[string]bool, len(values))
	for _, value := range values {
		held[string(nameOf(value))] = false
	}
	for _, line := range s.Cookies {
		for pair := range http1.Items(line, ';') {
			name := nameOf(pair)
			if seen, wanted := held[string(name)]; wanted && !seen {
				held[string(name)] = true
			}
		}
	}
	return held
}

// nameOf returns the name of the cookie at the front of text.
func nameOf(text []byte) []byte {
	for i, c := range text {
		if c == '=' || c == ';' {
			return bytes.TrimSpace(text[:i])
		}
	}
	return bytes.TrimSpace(text)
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
