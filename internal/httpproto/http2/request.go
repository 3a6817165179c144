package http2

import (
	"strconv"
	"strings"

	"golang.org/x/net/http2/hpack"
)

// A Request makes the head of an HTTP/1.1 request, or the trailers of one, from the fields of a
// header block. It is used again and again: Begin, Add for each field, then End or EndTrailers.
//
// What RFC 9113 §8 forbids is a fault of End. What HTTP/1.1 forbids as well is left to the
// reader of the head, who has an answer for it.
type Request struct {
	Text   []byte // the head, valid until Begin
	Length int64  // of the content, as Content-Length says; -1: it does not
	IsHead bool   // the method is HEAD

	limit  int
	fault  string
	pseudo [4]string // by the index of pseudoNames
	has    uint8     // bits of pseudo
	began  bool      // the request line is written
	cookie []byte    // all of them, joined
}

var pseudoNames = [4]string{":method", ":scheme", ":authority", ":path"}

const (
	method = iota
	scheme
	authority
	path
)

// Begin starts a head. Nothing is added to one of more than limit bytes, which then has no end.
func (r *Request) Begin(limit int) {
	*r = Request{Text: r.Text[:0], cookie: r.cookie[:0], Length: -1, limit: limit}
}

// BeginTrailers starts the trailers of a request.
func (r *Request) BeginTrailers(limit int) {
	r.Begin(limit)
	r.began = true
}

// HasPseudo reports whether a pseudo header was added, which tells a head from trailers (RFC 9113 §8.1).
func (r *Request) HasPseudo() bool { return r.has != 0 }

func (r *Request) fail(why string) {
	if r.fault == "" {
		r.fault = why
	}
}

func (r *Request) full() bool { return len(r.Text)+len(r.cookie) >= r.limit }

// Add takes the next field.
func (r *Request) Add(f hpack.HeaderField) {
	switch {
	case r.fault != "" || r.full():
	case !validValue(f.Value):
		r.fail("a header with a line break or blanks around it")
	case f.IsPseudo():
		r.addPseudo(f)
	case r.began || r.requestLine():
		r.addField(f.Name, f.Value)
	}
}

func (r *Request) addPseudo(f hpack.HeaderField) {
	for i, name := range pseudoNames {
		if name == f.Name && r.has&(1<<i) == 0 && !r.began {
			r.has |= 1 << i
			r.pseudo[i] = f.Value
			return
		}
	}
	r.fail("the pseudo header " + strconv.Quote(f.Name) + " out of place")
}

// requestLine writes the first line, and Host, once all pseudo headers have come.
func (r *Request) requestLine() bool {
	r.began = true
	p := &r.pseudo
	target := p[path]
	switch {
	case p[method] == "CONNECT":
		if r.has != 1<<method|1<<authority {
			r.fail("CONNECT with a path")
			return false
		}
		target = p[authority]
	case r.has|1<<authority != 1<<len(p)-1:
		r.fail("a pseudo header is missing")
		return false
	case target == "" || target[0] != '/' && (target != "*" || p[method] != "OPTIONS"):
		r.fail("a path that does not begin with a slash")
		return false
	}
	if !unbroken(p[method]) || !unbroken(target) || !unbroken(p[authority]) {
		r.fail("a blank in the request line")
		return false
	}
	r.IsHead = p[method] == "HEAD"
	r.Text = append(append(append(append(r.Text, p[method]...), ' '), target...), " HTTP/1.1\r\n"...)
	if p[authority] != "" {
		r.line("host", p[authority])
	}
	return true
}

func (r *Request) addField(name, value string) {
	switch name {
	case "connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade":
		r.fail("the header " + name)
	case "te":
		if value != "trailers" {
			r.fail("the header te: " + strconv.Quote(value))
		}
	case "host":
		if host := r.pseudo[authority]; host != "" {
			if !strings.EqualFold(host, value) {
				r.fail("the header host is not :authority")
			}
			return
		}
	case "cookie":
		if len(r.cookie) > 0 {
			r.cookie = append(r.cookie, "; "...)
		}
		r.cookie = append(r.cookie, value...)
		return
	case "content-length":
		n, err := strconv.ParseUint(value, 10, 63)
		if err != nil || r.Length >= 0 {
			r.fail("the header content-length: " + strconv.Quote(value))
		}
		r.Length = int64(n)
	}
	r.line(name, value)
}

// line writes a header line, its name as HTTP/1.1 spells it.
func (r *Request) line(name, value string) {
	start := true
	for i := range len(name) {
		c := name[i]
		switch {
		case c >= 'a' && c <= 'z':
			if start {
				c -= 'a' - 'A'
			}
		case c == '-', c >= '0' && c <= '9':
		case strings.IndexByte("!#$%&'*+.^_`|~", c) < 0:
			r.fail("the header name " + strconv.Quote(name))
			return
		}
		start = c == '-'
		r.Text = append(r.Text, c)
	}
	if name == "" {
		r.fail("a header without a name")
	}
	r.Text = append(append(append(r.Text, ": "...), value...), "\r\n"...)
}

// End writes the end of the head. ended says that no content follows. The client is told
// nothing of HTTP/1.1's connection, which carries this one request.
func (r *Request) End(ended bool) error {
	if r.fault == "" && !r.began {
		r.requestLine()
	}
	if len(r.cookie) > 0 {
		r.Text = append(append(append(r.Text, "Cookie: "...), r.cookie...), "\r\n"...)
	}
	switch {
	case r.fault != "":
		return Error{ProtocolError, r.fault}
	case ended && r.Length > 0:
		return Error{ProtocolError, "less content than content-length says"}
	case r.full():
		return nil
	case !ended && r.Length < 0:
		r.Text = append(r.Text, "Transfer-Encoding: chunked\r\n"...)
	case r.Length < 0 && (r.pseudo[method] == "POST" || r.pseudo[method] == "PUT" || r.pseudo[method] == "PATCH"):
		r.Text = append(r.Text, "Content-Length: 0\r\n"...)
	}
	r.Text = append(r.Text, "Connection: close\r\n\r\n"...)
	return nil
}

// EndTrailers ends the trailers, whose blank line belongs to chunked content.
func (r *Request) EndTrailers() error {
	if r.fault == "" && !r.full() {
		r.Text = append(r.Text, "\r\n"...)
		return nil
	}
	return Error{ProtocolError, "trailers: " + r.fault}
}

// unbroken reports whether s is one word of a request line.
func unbroken(s string) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] == 0x7F {
			return false
		}
	}
	return true
}

// validValue is RFC 9113 §8.2.1.
func validValue(s string) bool {
	if s == "" {
		return true
	}
	if first, last := s[0], s[len(s)-1]; first == ' ' || first == '\t' || last == ' ' || last == '\t' {
		return false
	}
	for i := range len(s) {
		if c := s[i]; c == '\n' || c == '\r' || c == 0 {
			return false
		}
	}
	return true
}
