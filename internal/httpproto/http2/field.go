package http2

import (
	"bytes"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A fieldKind classifies a header field by its name.
type fieldKind uint8

const (
	method fieldKind = iota
	scheme
	authority
	path
	unknownPseudo
	regular
	invalidName
	connectionSpecific
	te
	host
	cookie
	contentLength
)

// A valueKind says whether a header value can be copied into HTTP/1.1.
type valueKind uint8

const (
	plainValue valueKind = iota // can be copied unchanged
	// An oddValue has a control character, or surrounding whitespace as gRPC libraries leave in metadata.
	oddValue
	invalidValue // must be rejected (RFC 9113 §8.2.1)
)

// A field is a header field as a line of HTTP/1.1. It is validated once, however often a client refers to it.
type field struct {
	line      []byte // "Name: value\r\n"
	nameLen   uint32
	kind      fieldKind
	valueKind valueKind
}

func (f field) name() []byte  { return f.line[:f.nameLen] }
func (f field) value() []byte { return f.line[f.nameLen+2 : len(f.line)-2] }

// newField starts a field in the buffer that holds its name. The caller appends the value and then calls end.
func newField(name []byte) field {
	kind := kindOf(name)
	if kind == regular || kind == te || kind == host || kind == contentLength {
		for i, c := range name {
			if c >= 'a' && c <= 'z' && (i == 0 || name[i-1] == '-') {
				name[i] -= 'a' - 'A'
			}
		}
	}
	return field{line: append(name, ": "...), nameLen: uint32(len(name)), kind: kind}
}

// end completes the line, and checks its value.
func (f *field) end() {
	f.line = append(f.line, "\r\n"...)
	f.valueKind = kindOfValue(f.value())
}

func kindOfValue(v []byte) valueKind {
	switch {
	case http1.IsPlainValue(v):
		return plainValue
	case bytes.IndexByte(v, '\n') >= 0 || bytes.IndexByte(v, '\r') >= 0 || bytes.IndexByte(v, 0) >= 0:
		return invalidValue
	}
	return oddValue
}

// isConnectionSpecific reports whether HTTP/2 forbids the field with that name, which is in lower case (RFC
// 9113 §8.2.2).
func isConnectionSpecific(name []byte) bool {
	switch string(name) {
	case "connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade":
		return true
	}
	return false
}

func kindOf(name []byte) fieldKind {
	switch string(name) {
	case ":method":
		return method
	case ":scheme":
		return scheme
	case ":authority":
		return authority
	case ":path":
		return path
	case "te":
		return te
	case "host":
		return host
	case "cookie":
		return cookie
	case "content-length":
		return contentLength
	case "":
		return invalidName
	}
	switch {
	case name[0] == ':':
		return unknownPseudo
	case isConnectionSpecific(name):
		return connectionSpecific
	}
	for _, c := range name {
		if (c < 'a' || c > 'z') && c != '-' && strings.IndexByte("0123456789!#$%&'*+.^_`|~", c) < 0 {
			return invalidName
		}
	}
	return regular
}
