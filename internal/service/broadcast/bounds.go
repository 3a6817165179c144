package broadcast

import (
	"bytes"
	"fmt"
)

// Bounds describe how a raw TCP backend delimits its messages. Delimiters and length prefixes stay in the messages, so
// that concatenating the messages yields the original stream. With zero Bounds, each read is one message.
type Bounds struct {
	End    string // the delimiter that ends each message
	Length int    // if End is empty, the size in bytes of a big-endian length prefix, which does not count itself
}

func (b Bounds) none() bool { return b == Bounds{} }

// A splitter finds the messages of one connection, regardless of where its reads end.
type splitter struct {
	rest     []byte // an incomplete message
	searched int    // leading bytes of rest in which no delimiter starts
}

// split calls f for each complete message; f must not retain it. A message of more than maxSize bytes is an error.
func (c *splitter) split(b Bounds, p []byte, maxSize int, f func(message []byte)) error {
	if len(c.rest) > 0 {
		c.rest = append(c.rest, p...)
		p = c.rest
	}
	for {
		n := b.size(p, c.searched)
		if n == 0 || n > len(p) {
			if len(p) > maxSize || n > maxSize {
				return fmt.Errorf("a message of more than %d bytes: see <kz:message.end> and <kz:message.length>", maxSize)
			}
			break
		}
		f(p[:n])
		p, c.searched = p[n:], 0
	}
	c.searched = max(len(p)-len(b.End)+1, 0)
	if len(p) == 0 {
		c.rest = nil // free the buffer, so that an idle connection holds no memory
		return nil
	}
	c.rest = append(c.rest[:0], p...)
	return nil
}

// size returns the length of the first message in p, or 0 if it is not known yet. No delimiter starts in p[:searched].
func (b Bounds) size(p []byte, searched int) int {
	if b.End != "" {
		if i := bytes.Index(p[searched:], []byte(b.End)); i >= 0 {
			return searched + i + len(b.End)
		}
		return 0
	}
	if len(p) < b.Length {
		return 0
	}
	n := 0
	for _, digit := range p[:b.Length] {
		n = n<<8 | int(digit)
	}
	return n + b.Length
}

// A tearDetector detects that reads from a backend without Bounds end in the middle of messages.
type tearDetector struct {
	reads, torn int
	whole       [len(commonDelimiters)]int
	reported    bool
}

// commonDelimiters end the messages of many protocols: lines, STOMP, XML sockets.
const commonDelimiters = "\n\x00"

const (
	maxObserved = 10000 // reads that are inspected
	minWhole    = 50    // reads that must end with the same delimiter before the others count as torn
)

// observe inspects one read. The first time it detects torn messages, it returns their delimiter.
func (r *tearDetector) observe(p []byte) (end string) {
	if r.reported || r.reads == maxObserved || len(p) == 0 {
		return ""
	}
	r.reads++
	for i := range commonDelimiters {
		if p[len(p)-1] == commonDelimiters[i] {
			r.whole[i]++
			return ""
		}
	}
	r.torn++
	for i := range commonDelimiters {
		if r.whole[i] >= minWhole && r.whole[i]+r.torn == r.reads {
			r.reported = true
			return commonDelimiters[i : i+1]
		}
	}
	return ""
}
