package http2

import (
	"bytes"
	"strings"
)

// A fieldKind is what the name of a header field means for a request.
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

// A field is a header field as a line of HTTP/1.1. It is validated once, however often a client refers to it.
type field struct {
	line         []byte // "Name: value\r\n"
	nameLen      uint32
	kind         fieldKind
	invalidValue bool
}

func (f field) name() []byte  { return f.line[:f.nameLen] }
func (f field) value() []byte { return f.line[f.nameLen+2 : len(f.line)-2] }

// newField begins a field in the buffer that holds its name. The value and a call of end follow.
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

// end completes the line, and checks its value (RFC 9113 §8.2.1). It allows whitespace around the value, which gRPC
// libraries leave in metadata and error messages.
func (f *field) end() {
	f.line = append(f.line, "\r\n"...)
	v := f.value()
	f.invalidValue = bytes.IndexByte(v, '\n') >= 0 || bytes.IndexByte(v, '\r') >= 0 || bytes.IndexByte(v, 0) >= 0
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
	case "connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade":
		return connectionSpecific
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
	if name[0] == ':' {
		return unknownPseudo
	}
	for _, c := range name {
		if (c < 'a' || c > 'z') && c != '-' && strings.IndexByte("0123456789!#$%&'*+.^_`|~", c) < 0 {
			return invalidName
		}
	}
	return regular
}
