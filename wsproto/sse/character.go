package sse

import "unicode/utf8"

// A Cut is the beginning of a character that a stream of bytes has been cut in. An event
// has whole characters, because its reader decodes each for itself. The zero value is
// between characters.
type Cut struct {
	b [utf8.UTFMax - 1]byte
	n uint8
}

// Ends reports whether p ends in the middle of a character.
func Ends(p []byte) bool { return unfinished(p) > 0 }

// Empty reports whether nothing is kept.
func (c *Cut) Empty() bool { return c.n == 0 }

// Bytes are what is kept.
func (c *Cut) Bytes() []byte { return c.b[:c.n] }

// Keep takes the beginning of a character off the end of p, and keeps it.
func (c *Cut) Keep(p []byte) []byte {
	whole := len(p) - unfinished(p)
	c.n = uint8(copy(c.b[:], p[whole:]))
	return p[:whole]
}

// unfinished is how many bytes at the end of p begin a character that goes on.
func unfinished(p []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(p); n++ {
		if last := p[len(p)-n:]; utf8.RuneStart(last[0]) {
			if utf8.FullRune(last) {
				return 0
			}
			return n
		}
	}
	return 0
}
