package accept

import (
	"unicode"
	"unicode/utf8"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A PathSegment describes one segment of a decoded URL path. Segments are delimited by any character that some server
// treats as a slash.
type PathSegment struct {
	hasParameter bool
	EndsPath     bool // some servers end the path here; for the others, the name matches no accept URI
	// IsAmbiguous says that servers disagree about the segment's parameter: it may end the path, or include the next
	// segment.
	IsAmbiguous bool
	// isClosed says that a plain slash or the end of the path follows the segment, which ends a parameter for all
	// servers.
	isClosed bool
}

// cutSegment cuts the first segment and its separator off path. It appends the name to buf, in its loosest form, which
// may be empty.
func cutSegment(buf, path []byte) (name []byte, s PathSegment, rest []byte) {
	plain := 0
	for plain < len(path) && path[plain]-'a' <= 'z'-'a' { // fast path for lower-case letters
		plain++
	}
	buf, path = append(buf, path[:plain]...), path[plain:]
	ascii := true
	s.isClosed = true
scan:
	for len(path) > 0 {
		c, n := path[0], 1
		if c == '%' {
			c, n = http1.ReadAgain(path)
		}
		path = path[n:]
		switch {
		case c == '/', c == '\\':
			s.isClosed = c == '/' && n == 1
			s.IsAmbiguous = s.IsAmbiguous || s.hasParameter && !s.isClosed
			break scan
		case s.EndsPath:
		case c == 0, c == '?', c == '#':
			s.IsAmbiguous, s.EndsPath = s.hasParameter, !s.hasParameter
		case c == ';':
			s.hasParameter = true
		case s.hasParameter, c < ' ':
		default:
			if c >= 'A' && c <= 'Z' {
				c |= 0x20
			}
			ascii = ascii && c < utf8.RuneSelf
			buf = append(buf, c)
		}
	}
	if name = trimName(buf); !ascii {
		name = foldLetters(name)
	}
	return name, s, path
}

// AppendLoosest appends a decoded path in its most normalized form, without a trailing slash. It stops at the first
// segment where servers disagree about the structure of the path, so every interpretation lies at or below the result.
func AppendLoosest(dst, path []byte) []byte {
	var buf [64]byte
	for len(path) > 0 {
		name, s, rest := cutSegment(buf[:0], path)
		if path = rest; len(name) > 0 {
			dst = append(append(dst, '/'), name...)
		}
		if s.EndsPath || s.IsAmbiguous {
			break
		}
	}
	return dst
}

// trimName removes the trailing characters that Windows ignores in a file name.
func trimName(b []byte) []byte {
	for len(b) > 0 && (b[len(b)-1] == '.' || b[len(b)-1] == ' ') {
		b = b[:len(b)-1]
	}
	return b
}

// foldLetters case-folds b in place, mapping each letter to the shortest of its forms.
func foldLetters(b []byte) []byte {
	out := b[:0]
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		if r == utf8.RuneError {
			out = append(out, b[:n]...)
			b = b[n:]
			continue
		}
		b = b[n:]
		least := r
		if r == 'İ' || r == 'ı' { // these have no simple folding, but their other case is an ASCII letter
			least = 'i'
		}
		for f := unicode.SimpleFold(r); f != r; f = unicode.SimpleFold(f) {
			least = min(least, f)
		}
		if least < utf8.RuneSelf {
			least = unicode.ToLower(least)
		}
		out = utf8.AppendRune(out, least)
	}
	return out
}
