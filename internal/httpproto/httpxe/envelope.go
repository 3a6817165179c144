package httpxe

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// An Envelope is a request that travelled in the body of a POST of type
// [MessageType] (protocol.md §1.9). It has the inner headers only; see
// [Inherits] for the outer ones.
type Envelope struct{ http1.Request }

var (
	errTarget  = errors.New("enveloped request is for another URI")
	errVersion = errors.New("enveloped request has another HTTP version")
)

// Parse reads the inner request head at the front of body, which the client
// sent to target with HTTP/1.minor. The inner URI must be the same after
// percent-decoding, without the reserved parameters at the end of target; the version
// must be the same too, and no header may be one that a script
// cannot set, or a proxy in front of us does.
//
// n is the length of the head: body[n:] is the inner body. n == 0 with a nil
// error means that more bytes are needed. The error is a [*http1.StatusError]
// with status 400.
func (e *Envelope) Parse(body, target []byte, minor int) (n int, err error) {
	n, err = e.Request.Parse(body, http1.Limits{MaxTarget: 64 << 10, Inner: true})
	switch {
	case err != nil:
	case n == 0:
		return 0, nil
	case e.Minor != minor:
		err = errVersion
	case !sameTarget(fromPath(e.Target), fromPath(target)):
		err = errTarget
	default:
		for _, f := range e.Headers() {
			if forbidden(f.Name) {
				err = fmt.Errorf("enveloped header %.40q", f.Name)
				break
			}
		}
	}
	if err != nil {
		return 0, http1.NewStatusError(400, err)
	}
	return n, nil
}

// Merge returns the header of an enveloped request: its own lines, and those of the outer request that it inherits and
// does not override.
func Merge(inner, outer []http1.Field) []http1.Field {
	own := make(map[string]bool, len(inner))
	for _, f := range inner {
		own[string(bytes.ToLower(f.Name))] = true
	}
	all := slices.Clone(inner)
	for _, f := range outer {
		if Inherits(f.Name) && !own[string(bytes.ToLower(f.Name))] {
			all = append(all, f)
		}
	}
	return all
}

// Inherits reports whether a header of the outer request is part of the inner
// one as well: all but those that describe the envelope itself.
func Inherits(name []byte) bool {
	return !http1.IsOneOf(name, "Authorization", "Content-Length", "Content-Type", "Transfer-Encoding", "X-Next-Protocol")
}

// forbiddenNames is the list of headers that XMLHttpRequest keeps from scripts,
// without Content-Length, which the original accepts inside.
var forbiddenNames = []string{
	"Accept-Charset", "Accept-Encoding", "Access-Control-Request-Headers",
	"Access-Control-Request-Method", "Connection", "Cookie", "Cookie2", "Date", "DNT", "Expect",
	"Host", "Keep-Alive", "Origin", "Referer", "Set-Cookie", "TE", "Trailer", "Transfer-Encoding",
	"Upgrade", "User-Agent", "Via",
}

// proxyPrefixes begin the headers by which proxies in front of us say who the client is.
// They see the outer request only, and take out there what the client claims.
var proxyPrefixes = []string{"Forwarded", "X-Forwarded-", "X-Real-IP", "Remote-"}

func forbidden(name []byte) bool {
	begins := func(prefix string) bool { return http1.HasPrefix(name, prefix) }
	return begins("Sec-") || begins("Proxy-") || http1.IsOneOf(name, forbiddenNames...) || slices.ContainsFunc(proxyPrefixes, begins)
}

// fromPath is a target without scheme and authority, which an absolute one has.
func fromPath(target []byte) []byte {
	if _, rest, absolute := bytes.Cut(target, []byte("://")); absolute && target[0] != '/' {
		return rest[max(bytes.IndexByte(rest, '/'), 0):]
	}
	return target
}

// sameTarget compares an inner request target with the outer one after percent-decoding
// both; a stray percent sign stands for itself.
func sameTarget(inner, outer []byte) bool {
	for len(inner) > 0 && len(outer) > 0 {
		ci, ni := http1.ReadAgain(inner)
		co, no := http1.ReadAgain(outer)
		if ci != co {
			return false
		}
		inner, outer = inner[ni:], outer[no:]
	}
	return len(inner) == 0 && isReserved(outer)
}

// isReserved reports whether the end of a target is nothing but reserved parameters. Clients
// add those that stand in for headers, such as ".kct", to the outer one alone.
func isReserved(end []byte) bool {
	for len(end) > 0 {
		if end[0] != '?' && end[0] != '&' || !bytes.HasPrefix(end[1:], []byte(".k")) {
			return false
		}
		next := bytes.IndexByte(end[1:], '&')
		if next < 0 {
			break
		}
		end = end[1+next:]
	}
	return true
}
