package http1

import (
	"errors"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// A Request is a parsed HTTP/1.x request head (protocol.md §1.1). One Request
// serves any number of heads one after the other and then allocates nothing:
// its slices alias the parsed bytes or its own buffers, and are valid until the
// next Parse or until those bytes change. It belongs to one goroutine.
//
//	GET http://Host:8000//a%62?x=1 HTTP/1.1
//	^Method
//	    ^Target
//	           ^Authority, lower-cased: host:8000
//	                    ^Path, decoded: /ab
//	                           ^RawQuery x=1
//
// What only a service that passes requests on unchanged can make sense of is no
// error: Odd says it. Whoever serves a request himself refuses it with Odd.
type Request struct {
	fields

	Method    []byte
	Target    []byte // as sent
	RawPath   []byte // the path of Target, as sent; otherwise as Path
	Path      []byte // decoded once, "//" collapsed; "/" when Target has none, "*" for OPTIONS *, empty for CONNECT
	RawQuery  []byte // behind the "?", as sent
	Authority []byte // host[:port] from Host or the absolute form, written as in [AppendAuthority]; empty when HTTP/1.0 names none

	// Odd is nil for most requests. Otherwise the method is unknown, or the path has a backslash or
	// an escaped slash, backslash or NUL: two servers may take it for two paths. Such an escape
	// stays one in Path.
	Odd *StatusError

	Minor         int   // of HTTP/1.x
	ContentLength int64 // -1 when not given
	Chunked       bool
	Close         bool // the connection ends with this request: HTTP/1.0 or `Connection: close`
	Expect100     bool
	HasDots       bool // some server may find a "." or ".." segment in Path; only with [Limits].DotSegments

	form    form
	scheme  []byte // of the absolute form
	host    []byte // of the absolute or authority form
	path    []byte // buffer of Path
	address []byte // buffer of Authority

	plainHost []byte // a copy of the latest Host that was valid and needed no change; the next is usually the same
}

// form is how the target was written (RFC 9112 §3.2).
type form uint8

const (
	originForm form = iota
	absoluteForm
	authorityForm
	asteriskForm
)

// Parse reads a request head from the front of b. n is its length with the
// blank line; 0 with a nil error means that more bytes are needed: call again
// with all bytes from the start. b is not changed.
//
// err is a *StatusError whose connection must be closed. It comes with the
// first byte that settles it, and is the same however the bytes arrive.
func (r *Request) Parse(b []byte, lim Limits) (n int, err error) {
	return r.ParseFrom(b, new(Progress), lim)
}

// ParseFrom is Parse for a head that grows. p belongs to that head: each call that returns 0, nil updates it, so that the
// next one checks only the new bytes, and a complete head resets it.
func (r *Request) ParseFrom(b []byte, p *Progress, lim Limits) (n int, err error) {
	if checked.Enabled {
		checked.InspectInput(b)
	}
	lim = lim.withDefaults()
	full := len(b) >= lim.MaxBytes
	if full {
		b = b[:lim.MaxBytes]
		*p = Progress{} // a reload may have lowered the limit
	}
	if p.IsStarted() && p.extends(b, &lim) {
		p.checked = int32(len(b))
		return 0, nil
	}
	start := 0
	if !lim.Inner {
		start = emptyLines(b)
	}
	n, e := r.parseRest(b, start, p, &lim)
	switch {
	case e != nil:
		return 0, e
	case n > 0:
		*p = Progress{}
		return start + n, nil
	case full:
		return 0, tooLarge("request head of more than %d bytes", lim.MaxBytes)
	}
	p.advance(b, start, r.count())
	return 0, nil
}

// maxEmptyLines is how many empty lines before a request are skipped (RFC 9112 §2.2). Old clients
// send one behind the content of a request.
const maxEmptyLines = 4

// emptyLines is the length of the empty lines at the front of b that are skipped.
func emptyLines(b []byte) (n int) {
	for n < 2*maxEmptyLines && len(b) >= n+2 && b[n] == '\r' && b[n+1] == '\n' {
		n += 2
	}
	return n
}

func (r *Request) parse(b []byte, lim *Limits) (n int, err *StatusError) {
	r.reset()
	n, err = r.requestLine(b, lim)
	if n == 0 || err != nil {
		return 0, err
	}
	m, err := r.fields.parse(b[n:], lim)
	if m == 0 || err != nil {
		return 0, err
	}
	if lim.Inner {
		err = r.Odd // it is not passed on
	} else {
		err = r.finish()
	}
	if err != nil {
		return 0, err
	}
	return n + m, nil
}

func (r *Request) reset() {
	r.fields.reset()
	r.Method, r.Target, r.RawPath, r.Path, r.RawQuery, r.Authority, r.Odd = nil, nil, nil, nil, nil, nil, nil
	r.scheme, r.host, r.form = nil, nil, originForm
	r.Minor, r.ContentLength = 0, -1
	r.Chunked, r.Close, r.Expect100, r.HasDots = false, false, false, false
}

// maxMethod bounds a method in bytes.
const maxMethod = 32

// requestLine reads the first line. n is its length, 0 when it has no end yet.
func (r *Request) requestLine(b []byte, lim *Limits) (n int, err *StatusError) {
	i := span(b[:min(len(b), maxMethod+1)], tokenByte)
	switch {
	case i > maxMethod:
		return 0, errMethod
	case i == len(b), len(b) == 1 && b[0] == '\r' && !lim.Inner: // the latter may be an empty line
		return 0, nil
	case b[0] == '\n':
		return 0, errBareLF
	case b[i] != ' ' || i == 0:
		return 0, badRequest("byte %#02x in the method", b[i])
	case !knownMethod(b[:i]):
		r.Odd = errMethod
	}
	r.Method = b[:i:i]
	start := i + 1
	i = start + span(b[start:], takenByte)
	switch {
	case i-start > lim.MaxTarget:
		return 0, errTarget
	case i == len(b):
		return 0, nil
	case b[i] != ' ' || i == start:
		return 0, badRequest("byte %#02x in the request target", b[i])
	}
	r.Target = b[start:i:i]
	minor, m, err := version(b[i+1:])
	if m == 0 || err != nil {
		return 0, err
	}
	r.Minor = minor
	if err = r.target(); err != nil {
		return 0, err
	}
	if r.HasDots && !lim.DotSegments {
		return 0, errDots
	}
	return i + 1 + m, nil
}

var (
	errMethod  = NewStatusError(501, errors.New("unknown method"))
	errTarget  = NewStatusError(414, errors.New("request target over its limit"))
	errVersion = NewStatusError(400, errors.New("garbled HTTP version"))
	errMajor   = NewStatusError(505, errors.New("not HTTP/1.x"))
)

func knownMethod(m []byte) bool {
	switch string(m) {
	case "GET", "POST", "HEAD", "OPTIONS", "PUT", "DELETE", "TRACE", "CONNECT", "PATCH":
		return true
	}
	return false
}

const versionForm = "HTTP/1.1\r\n"

// version reads `HTTP/d.d` CRLF. m is 0 when it has no end yet.
func version(b []byte) (minor, m int, err *StatusError) {
	if len(b) >= len(versionForm) && string(b[:len(versionForm)]) == versionForm {
		return 1, len(versionForm), nil
	}
	for i := 0; i < len(versionForm) && i < len(b); i++ {
		switch c := b[i]; i {
		case 5, 7:
			if c < '0' || c > '9' {
				return 0, 0, errVersion
			}
		case 8:
			if c == '\n' {
				return 0, 0, errBareLF
			}
			if c != '\r' {
				return 0, 0, errVersion
			}
			if b[5] != '1' {
				return 0, 0, errMajor
			}
		default:
			if c != versionForm[i] {
				return 0, 0, errVersion
			}
		}
	}
	if len(b) < len(versionForm) {
		return 0, 0, nil
	}
	return int(b[7] - '0'), len(versionForm), nil
}

// IsUpgrade reports whether the Upgrade list holds `websocket`.
func (r *Request) IsUpgrade() bool { return r.HasToken("Upgrade", "websocket") }

// HasBody reports whether content follows the head.
func (r *Request) HasBody() bool { return r.ContentLength > 0 || r.Chunked }
