package wsx

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// MaxRequest bounds an inner request in bytes; a session may stop collecting
// there.
const MaxRequest = 64 << 10

// A Request is an inner request (protocol.md §3.4).
type Request struct {
	http1.Request
	Authorization []byte // nil when absent
}

var (
	errMethod = errors.New("inner request is not GET with HTTP/1.1")
	errPath   = errors.New("inner request is for another path")
)

// Parse reads one inner request from the front of b: the payloads of the
// client's messages one after the other, because the head may be spread over
// several. n bytes were used; more requests may follow, after a 401.
// n == 0 with a nil error means that more bytes are needed. The error is a
// [*http1.StatusError] 400, to be answered with its page and Close 1000.
func (r *Request) Parse(b []byte) (n int, err error) {
	if !IsComplete(b, 0) {
		return 0, nil
	}
	n, err = r.Request.Parse(b, http1.Limits{MaxBytes: MaxRequest, MaxTarget: MaxRequest, Inner: true})
	switch {
	case err != nil:
		return 0, http1.NewStatusError(400, err)
	case n == 0:
		return 0, nil
	case string(r.Method) != "GET" || r.Minor != 1:
		return 0, http1.NewStatusError(400, errMethod)
	}
	for _, f := range r.Headers() {
		if !isProtocol(f.Name) && !isExtensions(f.Name) && forbidden(f.Name) {
			return 0, http1.NewStatusError(400, fmt.Errorf("inner header %.40q", f.Name))
		}
	}
	r.Authorization, _ = r.Header("Authorization")
	return n, nil
}

// IsComplete reports whether b holds the end of a head, or more than one may have. The first seen bytes are known to hold
// none, so that a head that comes in many messages is searched once.
func IsComplete(b []byte, seen int) bool {
	fresh := b[max(seen-len("\n\r"), 0):]
	return len(b) >= MaxRequest || bytes.Contains(fresh, []byte("\n\r\n")) || bytes.Contains(fresh, []byte("\n\n"))
}

// CheckPath compares the inner path with the outer one, decoded as routing saw
// it: anything else is a 400, or a 404 when known, the caller's answer to
// whether a service is bound there, is false.
func (r *Request) CheckPath(outer []byte, known bool) error {
	switch {
	case bytes.Equal(r.Path, outer):
		return nil
	case known:
		return http1.NewStatusError(400, errPath)
	}
	return http1.NewStatusError(404, errPath)
}

func isProtocol(name []byte) bool   { return isVariant(name, "WebSocket-Protocol") }
func isExtensions(name []byte) bool { return isVariant(name, "WebSocket-Extensions") }

// isVariant accepts the bare name and the prefixes X- and Sec-.
func isVariant(name []byte, bare string) bool {
	n := len(name) - len(bare)
	if n < 0 || !http1.EqualFold(name[n:], bare) {
		return false
	}
	return n == 0 || http1.EqualFold(name[:n], "X-") || http1.EqualFold(name[:n], "Sec-")
}

var forbiddenNames = []string{"Accept-Charset", "Accept-Encoding", "Content-Length", "Content-Transfer-Encoding",
	"Date", "Expect", "Keep-Alive", "Referer", "TE", "Trailer", "Transfer-Encoding", "Upgrade", "Via"}

func forbidden(name []byte) bool {
	return http1.HasPrefix(name, "Sec-") || http1.HasPrefix(name, "Proxy-") || http1.IsOneOf(name, forbiddenNames...)
}

// Protocols calls fn with each subprotocol the application wants, in order,
// until fn returns false: the inner list when the inner request has one, even
// an empty one, otherwise the outer one, whose value is outer. [Subprotocol] is
// left out.
func (r *Request) Protocols(outer []byte, fn func(name []byte) bool) {
	found := false
	for _, f := range r.Headers() {
		if isProtocol(f.Name) {
			found = true
			if !EachProtocol(f.Value, fn) {
				return
			}
		}
	}
	if !found {
		EachProtocol(outer, fn)
	}
}

// EachProtocol calls fn with each subprotocol of a comma-separated list but
// [Subprotocol], until fn returns false. It reports whether fn never did.
func EachProtocol(list []byte, fn func(name []byte) bool) bool {
	for start, end := NextItem(list, 0); start < end; start, end = NextItem(list, end) {
		if name := list[start:end]; string(name) != Subprotocol && !fn(name) {
			return false
		}
	}
	return true
}

// NextItem returns the bounds of the first item of a comma-separated list from offset at on, without its blanks. They are
// equal if there is none. It goes byte by byte, since a call costs as much as a short item.
func NextItem(list []byte, at int) (start, end int) {
	for at < len(list) && (list[at] == ',' || isBlank(list[at])) {
		at++
	}
	for start, end = at, at; at < len(list) && list[at] != ','; at++ {
		if !isBlank(list[at]) {
			end = at + 1
		}
	}
	return start, end
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' }

// Extensions grants what the inner request offers and config has. Offers of the
// outer request do not count (protocol.md §3.3).
func (r *Request) Extensions(config Extensions) (granted Extensions) {
	for _, f := range r.Headers() {
		if isExtensions(f.Name) {
			granted.Grant(config, f.Value)
		}
	}
	return granted
}
