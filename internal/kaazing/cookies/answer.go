package cookies

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

const (
	// maxBody bounds a request body in bytes.
	maxBody = 4 << 10
	// maxLines bounds the cookies of one request.
	maxLines = 50
	// affinityPrefix starts the names that belong to the balancer.
	affinityPrefix = "gwha-"
)

var (
	hContentType = []byte("Content-Type")
	hLocation    = []byte("Location")
	vGet         = []byte("text/plain; charset=UTF-8")
	vPreflight   = []byte("text/plain;charset=UTF-8")
)

// Answer fills r with the answer to an operation: 200 with one Set-Cookie line
// per line of body that the sender may set, or 400 or 404 with its page. get-cookies is always answered
// as if there were none, because the server cannot tell which ones are
// HttpOnly. Date and Server are the caller's.
func Answer(r *http1.Reply, op Op, from *Sender, contentType, body []byte) {
	switch op {
	case Get:
		r.Status = 200
		r.Add(hContentType, vGet)
		return
	case Unknown:
		r.Fail(404, "")
		return
	}
	lines, ok := values(contentType, body)
	if !ok {
		r.Fail(400, "")
		return
	}
	r.Status = 200
	r.Cookies = append(r.Cookies, from.permitted(lines)...)
}

// values returns the Set-Cookie values for the lines of a [Set] or [Delete]
// body, without Domain attributes. One bad line, or one cookie of the
// balancer's, refuses them all: the answer is 400.
func values(contentType, body []byte) (list [][]byte, ok bool) {
	if !isPlain(contentType) || len(body) > maxBody {
		return nil, false
	}
	for len(body) > 0 {
		var line []byte
		line, body, _ = bytes.Cut(body, []byte{'\n'})
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		if len(list) == maxLines {
			return nil, false
		}
		v, ok := value(line)
		if !ok {
			return nil, false
		}
		list = append(list, v)
	}
	return list, true
}

func isPlain(contentType []byte) bool {
	t, _, _ := bytes.Cut(contentType, []byte{';'})
	return bytes.EqualFold(bytes.TrimSpace(t), []byte("text/plain"))
}

func value(line []byte) ([]byte, bool) {
	pair, attributes, _ := bytes.Cut(line, []byte{';'})
	name, _, ok := bytes.Cut(pair, []byte{'='})
	name = bytes.TrimSpace(name)
	if !ok || !http1.IsToken(name) || !http1.IsValue(line) || isAffinity(name) {
		return nil, false
	}
	out := bytes.TrimSpace(pair)
	out = out[:len(out):len(out)]
	for len(attributes) > 0 {
		var a []byte
		a, attributes, _ = bytes.Cut(attributes, []byte{';'})
		a = bytes.TrimSpace(a)
		key, _, _ := bytes.Cut(a, []byte{'='})
		if len(a) > 0 && !bytes.EqualFold(bytes.TrimSpace(key), []byte("Domain")) {
			out = append(append(out, "; "...), a...)
		}
	}
	return out, true
}

// isAffinity ignores case and the security prefixes, as browsers may.
func isAffinity(name []byte) bool {
	for _, prefix := range [...]string{"__Host-", "__Secure-"} {
		if http1.HasPrefix(name, prefix) {
			name = name[len(prefix):]
			break
		}
	}
	return http1.HasPrefix(name, affinityPrefix)
}

// Preflight fills r with a member's answer to `GET <path>/;e/cookies`: its own
// URL, and the request's Cookie value as the body (protocol.md §1.10, §5.2), which is for programs alone.
func Preflight(r *http1.Reply, own, cookie []byte) {
	r.Status, r.Body = 200, cookie
	r.Add(hContentType, vPreflight)
	r.Add(hLocation, own)
}
