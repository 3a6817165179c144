package http1

import (
	"errors"
	"fmt"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// A Response is a parsed HTTP/1.x response head. Like a [Request] it is reused,
// aliases the parsed bytes and belongs to one goroutine.
type Response struct {
	fields

	Status        int    // 100 to 599
	Reason        []byte // may be empty
	Minor         int    // of HTTP/1.x
	ContentLength int64  // -1 when not given
	Chunked       bool
}

// Parse reads a response head from the front of b. n is its length with the
// blank line; 0 with a nil error means that more bytes are needed. An interim
// response (1xx but not 101) is a head like any other: parse the next one
// behind it. After an error the connection is of no more use.
func (r *Response) Parse(b []byte, lim Limits) (n int, err error) {
	if checked.Enabled {
		checked.InspectInput(b)
	}
	lim = lim.withDefaults()
	full := len(b) >= lim.MaxBytes
	if full {
		b = b[:lim.MaxBytes]
	}
	n, e := r.parse(b, &lim)
	switch {
	case e != nil:
		return 0, fmt.Errorf("response head: %w", e.Err)
	case n == 0 && full:
		return 0, fmt.Errorf("response head of more than %d bytes", lim.MaxBytes)
	}
	return n, nil
}

// Interim reports whether another response follows r to the same request: after any
// 1xx but 101, which ends HTTP (RFC 9110 §15.2).
func (r *Response) Interim() bool { return r.Status < 200 && r.Status != 101 }

// ParseFinal is Parse past interim responses, which it cuts off the front of *b.
func (r *Response) ParseFinal(b *[]byte, lim Limits) (n int, err error) {
	for {
		n, err = r.Parse(*b, lim)
		if n == 0 || err != nil || !r.Interim() {
			return n, err
		}
		*b = append((*b)[:0], (*b)[n:]...)
	}
}

func (r *Response) parse(b []byte, lim *Limits) (n int, err *StatusError) {
	r.reset()
	r.Status, r.Reason, r.Minor, r.ContentLength, r.Chunked = 0, nil, 0, -1, false
	n, err = r.statusLine(b)
	if n == 0 || err != nil {
		return 0, err
	}
	m, err := r.fields.parse(b[n:], lim)
	if m == 0 || err != nil {
		return 0, err
	}
	return n + m, r.finish()
}

const statusForm = "HTTP/1.d ddd"

var errStatusLine = NewStatusError(400, errors.New("garbled status line"))

func (r *Response) statusLine(b []byte) (n int, err *StatusError) {
	for i := 0; i < len(statusForm) && i < len(b); i++ {
		switch want := statusForm[i]; {
		case want == 'd' && b[i] >= '0' && b[i] <= '9':
		case want != b[i] || want == 'd':
			return 0, errStatusLine
		}
	}
	if len(b) <= len(statusForm) {
		return 0, nil
	}
	r.Minor = int(b[7] - '0')
	r.Status = int(b[9]-'0')*100 + int(b[10]-'0')*10 + int(b[11]-'0')
	if c := b[len(statusForm)]; r.Status < 100 || r.Status > 599 || c != ' ' && c != '\r' {
		return 0, errStatusLine
	}
	r.Reason, n, err = lineRest(b, len(statusForm))
	return n, err
}

// finish reads the framing as strictly as for a request, and does not mind
// what a 101 says about it.
func (r *Response) finish() *StatusError {
	length, hasLength := r.Header("Content-Length")
	coding, hasCoding := r.Header("Transfer-Encoding")
	switch {
	case hasLength && hasCoding:
		return errTwoFramings
	case r.Count("Content-Length") > 1:
		return errLengths
	case r.Count("Transfer-Encoding") > 1:
		return errCodings
	case hasCoding:
		if !EqualFold(coding, "chunked") {
			return badRequest("transfer coding %.64q", coding)
		}
		r.Chunked = true
	case hasLength:
		n, ok := Decimal(length)
		if !ok {
			return badRequest("Content-Length %.64q", length)
		}
		r.ContentLength = n
	}
	return nil
}
