package http2

import (
	"fmt"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Response holds a decoded header block from a server: response headers or trailers. It can be reused.
type Response struct {
	Status int    // 0 in trailers
	Length int64  // the value of content-length, or -1
	Lines  []byte // the fields as HTTP/1.1 lines, without framing and connection-specific fields

	scratch []byte
}

// DecodeResponse decodes a complete header block into r. It fails if the fields exceed limit bytes. Any error is a
// connection error.
func (d *Decoder) DecodeResponse(r *Response, block []byte, limit int) error {
	r.Status, r.Length, r.Lines = 0, -1, r.Lines[:0]
	size := 0
	return d.eachField(block, &r.scratch, limit, func(f field) error {
		if size += len(f.line); size > limit {
			return Error{EnhanceYourCalm, fmt.Sprintf("response headers or trailers of more than %d KiB", limit>>10)}
		}
		return r.add(f)
	})
}

// Skip decodes a header block and discards its fields, to keep the HPACK table in sync. It uses r as scratch space.
func (d *Decoder) Skip(r *Response, block []byte) error {
	return d.eachField(block, &r.scratch, maxTableSize, func(field) error { return nil })
}

// eachField calls add for the fields of a block, whose literals may expand to allowance bytes beyond [maxExpansion].
func (d *Decoder) eachField(block []byte, scratch *[]byte, allowance int, add func(field) error) error {
	allowance += maxExpansion * len(block)
	block, err := d.readSizeUpdates(block)
	for err == nil && len(block) > 0 {
		var f field
		isLiteral := block[0]&indexed == 0
		if f, block, err = d.readField(block, scratch); err != nil {
			break
		}
		if isLiteral {
			if allowance -= len(f.line); allowance < 0 {
				return errExpansion
			}
		}
		err = add(f)
	}
	return err
}

// add validates the next field and adds it to r.
func (r *Response) add(f field) error {
	switch {
	case f.kind == invalidName, f.valueKind == invalidValue:
		return Error{ProtocolError, "the invalid response header " + quote(f.name())}
	case f.kind <= unknownPseudo:
		status, ok := http1.Decimal(f.value())
		if !ok || string(f.name()) != ":status" || len(f.value()) != 3 || status < 100 || r.Status != 0 || len(r.Lines) > 0 {
			return Error{ProtocolError, "the invalid or misplaced pseudo header " + quote(f.name())}
		}
		r.Status = int(status)
	case f.kind == contentLength && r.Status >= 200:
		n, ok := http1.Decimal(http1.TrimBlanks(f.value()))
		if !ok || r.Length >= 0 && n != r.Length {
			return Error{ProtocolError, "the invalid or conflicting content-length " + quote(f.value())}
		}
		r.Length = n
	case f.kind != connectionSpecific && f.kind != contentLength:
		r.Lines = append(r.Lines, f.line...)
	}
	return nil
}

// AllowsBody reports whether a body may follow r. isHead says that the request's method was HEAD.
func (r *Response) AllowsBody(isHead bool) bool {
	return !isHead && r.Status >= 200 && r.Status != 204 && r.Status != 304
}

// AppendHead appends r as the head of an HTTP/1.1 response. A body is always chunked, so that it can have trailers.
// isEnd says that no body follows, and isHead that the request's method was HEAD.
func (r *Response) AppendHead(dst []byte, isEnd, isHead bool) []byte {
	dst = strconv.AppendInt(append(dst, "HTTP/1.1 "...), int64(r.Status), 10)
	dst = append(append(dst, " \r\n"...), r.Lines...)
	switch {
	case isHead && r.Length >= 0:
		dst = append(strconv.AppendInt(append(dst, "Content-Length: "...), r.Length, 10), "\r\n"...)
	case !r.AllowsBody(isHead):
	case isEnd:
		dst = append(dst, "Content-Length: 0\r\n"...)
	default:
		dst = append(dst, "Transfer-Encoding: chunked\r\n"...)
	}
	return append(dst, "\r\n"...)
}
