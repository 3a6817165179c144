package http1

import (
	"bytes"
	"slices"
)

// TrimBlanks removes the spaces and tabs around b.
func TrimBlanks(b []byte) []byte {
	for len(b) > 0 && (b[0] == ' ' || b[0] == '\t') {
		b = b[1:]
	}
	for len(b) > 0 && (b[len(b)-1] == ' ' || b[len(b)-1] == '\t') {
		b = b[:len(b)-1]
	}
	return b[:len(b):len(b)]
}

// EqualFold compares ASCII without case.
func EqualFold[T string | []byte](a []byte, b T) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i] != b[i] && lower(a[i]) != lower(b[i]) {
			return false
		}
	}
	return true
}

// HasPrefix reports whether b begins with prefix, without case.
func HasPrefix(b []byte, prefix string) bool {
	return len(b) >= len(prefix) && EqualFold(b[:len(prefix)], prefix)
}

// IsOneOf reports whether name is one of names, without case.
func IsOneOf(name []byte, names ...string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return EqualFold(name, n) })
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		c |= 0x20
	}
	return c
}

// Bits of class.
const (
	tokenByte  = 1 << iota // RFC 9110 §5.6.2
	valueByte              // field content: blank, tab, visible, 80-FF
	targetByte             // request target that we write: visible ASCII without " < > #
	takenByte              // request target that we take: browsers and curl send also " < > and 80-FF
	hostByte               // registered name: letters, digits, - . _ ~
	base64Byte             // letters, digits, + /
)

var class = func() (t [256]uint8) {
	for c := range t {
		switch {
		case c >= '0' && c <= '9', c >= 'A' && c <= 'Z', c >= 'a' && c <= 'z':
			t[c] = tokenByte | hostByte | base64Byte
		case c < 0x80 && bytes.IndexByte([]byte("!#$%&'*+-.^_`|~"), byte(c)) >= 0:
			t[c] = tokenByte
		}
		if bytes.IndexByte([]byte("-._~"), byte(c)) >= 0 {
			t[c] |= hostByte
		}
		if c == '\t' || c >= ' ' && c != 0x7F {
			t[c] |= valueByte
		}
		if c > ' ' && c < 0x7F && bytes.IndexByte([]byte(`"<>#`), byte(c)) < 0 {
			t[c] |= targetByte
		}
		if c > ' ' && c != 0x7F && c != '#' {
			t[c] |= takenByte
		}
	}
	t['+'] |= base64Byte
	t['/'] |= base64Byte
	return t
}()

// IsToken reports whether s is a token, such as a method or a header name
// (RFC 9110 §5.6.2). The empty string is none.
func IsToken[T string | []byte](s T) bool { return len(s) > 0 && consistsOf(s, tokenByte) }

// IsValue reports whether s can be a header value: no control character but tab.
func IsValue[T string | []byte](s T) bool { return consistsOf(s, valueByte) }

// IsTarget reports whether s has only bytes that a request target may have (RFC 9112 §3.2).
func IsTarget[T string | []byte](s T) bool { return consistsOf(s, targetByte) }

// IsBase64 reports whether s has only bytes of the standard base64 alphabet, without padding.
func IsBase64[T string | []byte](s T) bool { return consistsOf(s, base64Byte) }

// span returns how many bytes at the front of b are of a class.
func span(b []byte, bit uint8) int {
	for i, c := range b {
		if class[c]&bit == 0 {
			return i
		}
	}
	return len(b)
}

func consistsOf[T string | []byte](s T, bit uint8) bool {
	for i := range len(s) {
		if class[s[i]]&bit == 0 {
			return false
		}
	}
	return true
}
