package http2

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Request builds the head or the trailers of an HTTP/1.1 request from the fields of a header block. It can be reused:
// call Begin, [Decoder.Decode], then End or EndTrailers.
//
// End returns an error for a request that RFC 9113 §8 calls malformed. Errors that also exist in HTTP/1.1 are left to
// the HTTP/1.1 parser, which responds to them with a status.
type Request struct {
	Text   []byte // the head, valid until Begin
	Length int64  // the value of Content-Length, or -1
	IsHead bool   // the method is HEAD

	limit  int
	fault  string
	pseudo [4][]byte // the pseudo-header values, indexed by fieldKind; they point into r.values
	has    uint8     // one bit for each pseudo-header received
	began  bool      // the request line is written
	cookie []byte    // all cookie fields, joined

	lines      []http1.Line // the header lines of Text
	needsParse bool         // Text must be parsed in full, because r.lines may not match it

	omitted  int // bytes of fields that count against the limit without being written
	literals int // bytes that the literal fields have decoded to

	values, scratch []byte
}

// Begin starts a request head. Once the head exceeds limit bytes, further fields are dropped and it is left
// unterminated.
func (r *Request) Begin(limit int) {
	*r = Request{Text: r.Text[:0], cookie: r.cookie[:0], lines: r.lines[:0], values: r.values[:0], scratch: r.scratch, Length: -1, limit: limit}
}

// BeginTrailers starts the trailers of a request.
func (r *Request) BeginTrailers(limit int) {
	r.Begin(limit)
	r.began = true
}

// HasPseudo reports whether a pseudo-header was added, which distinguishes request headers from trailers (RFC 9113
// §8.1).
func (r *Request) HasPseudo() bool { return r.has != 0 }

// LacksPort reports whether :authority names a host without a port.
func (r *Request) LacksPort() bool {
	a := r.pseudo[authority]
	return len(a) > 0 && len(http1.TrimPort(a)) == len(a)
}

// LinesOf returns the header lines of p for [http1.Request.ParseLines], if p is the same slice as Text after End. It
// returns nil for any other p, or if the head needs a full parse.
func (r *Request) LinesOf(p []byte) []http1.Line {
	if r.needsParse || len(p) == 0 || len(p) != len(r.Text) || &p[0] != &r.Text[0] {
		return nil
	}
	return r.lines
}

func (r *Request) fail(why string) {
	if r.fault == "" {
		r.fault = why
	}
}

func (r *Request) size() int  { return len(r.Text) + len(r.cookie) + r.omitted }
func (r *Request) full() bool { return r.size() >= r.limit }

// Work returns the number of bytes that decoding has copied or compared, which can be thousands of times the length of
// the header block.
func (r *Request) Work() int { return r.size() + r.literals }

// quote returns the first 64 bytes of a peer's text, quoted for an error message.
func quote(text []byte) string { return fmt.Sprintf("%q", text[:min(len(text), 64)]) }

// add validates the next field and adds it to r.
func (r *Request) add(f field) {
	switch {
	case r.fault != "" || r.full():
	case f.kind == regular && f.valueKind == plainValue && r.began:
		r.addLine(f)
	case f.valueKind == invalidValue:
		r.fail("a header with a line break or a null byte")
	case f.kind <= unknownPseudo:
		r.addPseudo(f)
	case r.began || r.requestLine():
		r.addField(f)
	}
}

func (r *Request) addPseudo(f field) {
	if f.kind == unknownPseudo || r.has&(1<<f.kind) != 0 || r.began {
		r.fail("the pseudo header " + quote(f.name()) + " out of place")
		return
	}
	r.has |= 1 << f.kind
	start := len(r.values)
	r.values = append(r.values, f.value()...)
	r.pseudo[f.kind] = r.values[start:]
}

// requestLine writes the request line and the Host header, once all pseudo-headers have arrived. It reports false if
// they are invalid.
func (r *Request) requestLine() bool {
	r.began = true
	p := &r.pseudo
	target := p[path]
	switch {
	case string(p[method]) == "CONNECT":
		if r.has != 1<<method|1<<authority {
			r.fail("CONNECT with a path")
			return false
		}
		target = p[authority]
	case r.has|1<<authority != 1<<len(p)-1:
		r.fail("a pseudo header is missing")
		return false
	case len(target) == 0 || target[0] != '/' && (string(target) != "*" || string(p[method]) != "OPTIONS"):
		r.fail("a path that does not begin with a slash")
		return false
	}
	if !isSingleWord(p[method]) || !isSingleWord(target) || !isSingleWord(p[authority]) {
		r.fail("a blank in the request line")
		return false
	}
	r.IsHead = string(p[method]) == "HEAD"
	r.Text = append(append(append(append(r.Text, p[method]...), ' '), target...), " HTTP/1.1\r\n"...)
	if len(p[authority]) > 0 {
		r.write("Host", p[authority])
	}
	return true
}

// addField writes a field with its value trimmed, so that the gateway's rules and the backend see the same value.
// Fields that route or frame the request must not have surrounding whitespace.
func (r *Request) addField(f field) {
	value := f.value()
	if f.valueKind != plainValue {
		value, r.needsParse = http1.TrimBlanks(value), true
		r.omitted += len(f.value()) - len(value)
	}
	switch f.kind {
	case invalidName:
		r.fail("the header name " + quote(f.name()))
	case connectionSpecific:
		r.fail("the header " + string(f.name()))
	case te:
		if !http1.EqualFold(value, "trailers") {
			r.fail("the header te: " + quote(f.value()))
		}
	case host:
		if len(value) != len(f.value()) {
			r.fail("whitespace around the header host")
		}
		if len(r.pseudo[authority]) > 0 {
			if !bytes.EqualFold(r.pseudo[authority], f.value()) {
				r.fail("the header host is not :authority")
			}
			r.omitted += len(f.line)
			return
		}
	case cookie:
		if len(r.cookie) > 0 {
			r.cookie = append(r.cookie, "; "...)
		}
		r.cookie = append(r.cookie, value...)
		return
	case contentLength:
		n, err := strconv.ParseUint(string(f.value()), 10, 63)
		if err != nil || r.Length >= 0 {
			r.fail("the header content-length: " + quote(f.value()))
		}
		r.Length = int64(n)
	}
	if len(value) < len(f.value()) {
		r.write(string(f.name()), value)
		return
	}
	r.addLine(f)
}

func (r *Request) addLine(f field) {
	r.Text = append(r.Text, f.line...)
	r.lines = append(r.lines, http1.Line{NameLen: f.nameLen, Len: uint32(len(f.line))})
}

// write adds a line that the client has not sent in this form.
func (r *Request) write(name string, value []byte) {
	r.Text = append(append(append(append(r.Text, name...), ':', ' '), value...), '\r', '\n')
	r.lines = append(r.lines, http1.Line{NameLen: uint32(len(name)), Len: uint32(len(name) + len(value) + len(": \r\n"))})
}

// End completes the head. ended says that no body follows. End adds "Connection: close", since each stream carries one
// request; the client never sees that header.
func (r *Request) End(ended bool) error {
	if r.fault == "" && !r.began {
		r.requestLine()
	}
	if len(r.cookie) > 0 {
		r.write("Cookie", r.cookie)
		r.needsParse = r.needsParse || r.cookie[len(r.cookie)-1] == ' ' // the last cookie field was empty
		r.cookie = r.cookie[:0]                                         // so that r.full does not count the cookies twice
	}
	switch {
	case r.fault != "":
		return Error{ProtocolError, r.fault}
	case ended && r.Length > 0:
		return Error{ProtocolError, "less content than content-length says"}
	case r.full():
		r.needsParse = true
		r.pad()
		return nil
	case !ended && r.Length < 0:
		r.write("Transfer-Encoding", []byte("chunked"))
	case r.Length < 0 && (string(r.pseudo[method]) == "POST" || string(r.pseudo[method]) == "PUT" || string(r.pseudo[method]) == "PATCH"):
		r.write("Content-Length", []byte("0"))
	}
	r.write("Connection", []byte("close"))
	r.Text = append(r.Text, "\r\n"...)
	return nil
}

// pad extends the head to the size limit in place of the omitted fields, so that the HTTP/1.1 parser responds with 431.
func (r *Request) pad() {
	const name = "Omitted: "
	if missing := r.limit - len(r.Text); missing > 0 {
		r.Text = append(slices.Grow(r.Text, len(name)+missing), name...)
		for len(r.Text) < r.limit {
			r.Text = append(r.Text, "................................................................"...)
		}
	}
}

// EndTrailers completes the trailers with the empty line that ends a chunked body.
func (r *Request) EndTrailers() error {
	if r.fault == "" && !r.full() {
		r.Text = append(r.Text, "\r\n"...)
		return nil
	}
	return Error{ProtocolError, "trailers: " + r.fault}
}

// isSingleWord reports whether s has no space or control character, so that it is a single word in a request line.
func isSingleWord(s []byte) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] == 0x7F {
			return false
		}
	}
	return true
}
