package checked

import (
	"bytes"
	"fmt"
)

const (
	// pattern overwrites released memory. It is invalid as UTF-8, as a WebSocket frame header and in an HTTP head. It
	// is 3 bytes long so that test data does not resemble it: tests often repeat one byte, which masking turns into a
	// 4-byte cycle.
	pattern = "\xfb\xc1\x1d"
	// needle is the byte sequence that reveals released memory in output. Any 10 bytes of filled memory contain it,
	// whereas a terabyte of random data contains it with a chance of only one in 18 million.
	needle = pattern + pattern + "\xfb\xc1"

	pattern4  = pattern + pattern + pattern + pattern
	pattern16 = pattern4 + pattern4 + pattern4 + pattern4
	// block is the unit in which memory is compared with the pattern.
	block = pattern16 + pattern16 + pattern16 + pattern16
)

// Fill overwrites p with the fill pattern. The caller must be done with p.
func Fill(p []byte) {
	for n := copy(p, block); n < len(p); {
		n += copy(p[n:], p[:n])
	}
}

// Inspect reports a fault if output contains the fill pattern. It must see the bytes before they are encrypted, masked
// or compressed.
func Inspect(output []byte) {
	at := bytes.Index(output, []byte(needle))
	if at < 0 {
		return
	}
	const context = 64
	report(fmt.Sprintf("released memory in the output\nat byte %d of %d, after %q", at, len(output), string(output[max(at-context, 0):at])))
}

// InspectInput reports a fault if the input of a parser begins with filled memory. The parser would reject that, so it
// would never reach the output.
func InspectInput(input []byte) {
	if bytes.Contains(input[:min(len(input), len(block))], []byte(needle)) {
		report("released memory in the input of a parser")
	}
}

// fillUsed overwrites p, and its capacity up to the first block that still has the pattern. So the cost depends on how
// much was used since the last call, and not on the capacity. It returns the filled part, with that block.
func fillUsed(p []byte) (filled []byte) {
	n := min((len(p)+len(block)-1)/len(block)*len(block), cap(p))
	p = p[:cap(p)]
	Fill(p[:n])
	for n < len(p) {
		next := p[n:min(n+len(block), len(p))]
		n += len(next)
		if string(next) == block[:len(next)] {
			break
		}
		copy(next, block)
	}
	return p[:n]
}

// firstWritten returns the offset of the first byte of p that differs from what [Fill] wrote, or -1.
func firstWritten(p []byte) int {
	head := min(len(p), len(block))
	if string(p[:head]) == block[:head] && bytes.Equal(p[head:], p[:len(p)-head]) {
		return -1
	}
	for i, b := range p {
		if b != pattern[i%len(pattern)] {
			return i
		}
	}
	return -1
}
