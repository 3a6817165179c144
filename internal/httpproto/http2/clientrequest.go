package http2

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Indexes into the static table (RFC 7541 appendix A).
const (
	authorityName = 1
	methodName    = 2
	methodPOST    = 3
	pathName      = 4
	schemeHTTP    = 6
	schemeHTTPS   = 7
)

// AppendRequest appends the header block of the HTTP/1.1 request at the front of p, whose head must be complete, valid
// and in origin form. It returns the framing of the body, and what follows the head. secure selects the scheme https.
func AppendRequest(dst, p []byte, secure bool) (_ []byte, body http1.Body, rest []byte) {
	line, lines := cutLine(p)
	method, line, _ := bytes.Cut(line, []byte{' '})
	target, _, _ := bytes.Cut(line, []byte{' '})
	if string(method) == "POST" {
		dst = append(dst, indexed|methodPOST)
	} else {
		dst = appendPseudo(dst, methodName, method)
	}
	if secure {
		dst = append(dst, indexed|schemeHTTPS)
	} else {
		dst = append(dst, indexed|schemeHTTP)
	}
	dst = appendPseudo(dst, pathName, target)
	for f, rest := cutField(lines); len(f.Name) > 0; f, rest = cutField(rest) {
		if http1.EqualFold(f.Name, "Host") {
			dst = appendPseudo(dst, authorityName, f.Value)
			break
		}
	}
	for {
		var f http1.Field
		switch f, lines = cutField(lines); {
		case len(f.Name) == 0:
			return dst, body, lines
		case http1.EqualFold(f.Name, "Host"):
			continue
		case http1.EqualFold(f.Name, "TE") && string(f.Value) == "trailers":
			dst = append(dst, "\x00\x02te\x08trailers"...)
		case http1.EqualFold(f.Name, "Transfer-Encoding"):
			body = http1.BodyOf(&http1.Request{Chunked: true})
		case http1.EqualFold(f.Name, "Content-Length"):
			body.Left, _ = http1.Decimal(f.Value)
		}
		dst = appendField(dst, f, nil)
	}
}

func appendPseudo(dst []byte, name byte, value []byte) []byte {
	return append(appendInteger(append(dst, name), 0, 7, len(value)), value...)
}

func cutLine(p []byte) (line, rest []byte) {
	end := bytes.IndexByte(p, '\n')
	if end < 1 {
		return nil, nil
	}
	return p[:end-1], p[end+1:]
}

// cutField returns the field in the first line of p. For an empty line, the field has no name.
func cutField(p []byte) (f http1.Field, rest []byte) {
	line, rest := cutLine(p)
	if colon := bytes.IndexByte(line, ':'); colon > 0 {
		f = http1.Field{Name: line[:colon], Value: http1.TrimBlanks(line[colon+1:])}
	}
	return f, rest
}
