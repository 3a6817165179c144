package http2

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"sync"

	"golang.org/x/net/http2/hpack"
)

const (
	// windowBits is how many input bits one table lookup decodes. They usually hold two letters or digits.
	windowBits = 14
	// shortestCode and longestCode bound the length of a Huffman code, in bits.
	shortestCode, longestCode = 5, 30
)

// A huffmanCode is the code of one byte (RFC 7541 appendix B).
type huffmanCode struct {
	bits   uint64 // aligned to the left
	length uint
	symbol byte
}

// A huffmanTable decodes up to two symbols per lookup. Each lookup must wait to learn how many bits the previous one
// consumed, so those counts have their own array, steps, which fits in the L1 cache.
type huffmanTable struct {
	steps   [1 << windowBits]uint8 // symbols<<6 | bits; 0 if the first code is longer than the window
	symbols [1 << windowBits][2]byte
	codes   [256]huffmanCode
	long    []huffmanCode // the codes longer than windowBits, in ascending order
}

// huffman builds the table from the codes of x/net's encoder.
var huffman = sync.OnceValue(func() *huffmanTable {
	t := new(huffmanTable)
	for i := range t.codes {
		encoded := hpack.AppendHuffmanString(nil, strings.Repeat(string([]byte{byte(i)}), 16))
		length := uint(len(encoded) / 2)
		t.codes[i] = huffmanCode{binary.BigEndian.Uint64(encoded) >> (64 - length) << (64 - length), length, byte(i)}
	}
	for _, a := range t.codes {
		if a.length > windowBits {
			t.long = append(t.long, a)
			continue
		}
		t.fill(a.bits, a.length, 1, [2]byte{a.symbol})
		for _, b := range t.codes {
			if length := a.length + b.length; length <= windowBits {
				t.fill(a.bits|b.bits>>a.length, length, 2, [2]byte{a.symbol, b.symbol})
			}
		}
	}
	slices.SortFunc(t.long, func(a, b huffmanCode) int { return cmp.Compare(a.bits, b.bits) })
	return t
})

// fill sets all windows that begin with the given bits.
func (t *huffmanTable) fill(bits uint64, length uint, count uint8, symbols [2]byte) {
	first := bits >> (64 - windowBits)
	for i := range uint64(1) << (windowBits - length) {
		t.steps[first+i], t.symbols[first+i] = count<<6|uint8(length), symbols
	}
}

// first returns the code with which bits begin. It reports false for the end-of-string code.
func (t *huffmanTable) first(bits uint64) (huffmanCode, bool) {
	if window := bits >> (64 - windowBits); t.steps[window] != 0 {
		return t.codes[t.symbols[window][0]], true
	}
	i, ok := slices.BinarySearchFunc(t.long, bits, func(c huffmanCode, bits uint64) int {
		return cmp.Compare(c.bits>>(64-c.length), bits>>(64-c.length))
	})
	return t.long[min(i, len(t.long)-1)], ok
}

// decodeShort is the fast path of Huffman decoding. It decodes src, starting at the bit offset at, into out[n:], and
// stops at a code longer than windowBits or when fewer than eight bytes remain. It returns the new n and at.
func (t *huffmanTable) decodeShort(out, src []byte, n, at uint) (uint, uint) {
	for at/8+8 <= uint(len(src)) {
		bits := binary.BigEndian.Uint64(src[at/8:]) << (at % 8)
		for range (64 - 7) / windowBits {
			window := bits >> (64 - windowBits)
			step := uint(t.steps[window])
			if step == 0 {
				return n, at
			}
			*(*[2]byte)(out[n : n+2]) = t.symbols[window]
			n, at, bits = n+step>>6, at+step&63, bits<<(step&63)
		}
	}
	return n, at
}

// appendDecoded appends the text of src, and reports whether src is valid (RFC 7541 §5.2).
func (t *huffmanTable) appendDecoded(dst, src []byte) ([]byte, bool) {
	out := slices.Grow(dst, len(src)*8/shortestCode+2)
	out = out[:cap(out)]
	n, at, end := uint(len(dst)), uint(0), uint(len(src))*8
	for {
		n, at = t.decodeShort(out, src, n, at)
		word := [8]byte{0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF} // preset to all ones, like HPACK's padding
		copy(word[:], src[at/8:])
		bits := binary.BigEndian.Uint64(word[:]) << (at % 8)
		for last := at + 64 - 7 - longestCode; at <= last; n++ {
			if end-at < 8 && bits>>56 == 0xFF {
				return out[:n], true
			}
			code, ok := t.first(bits)
			if !ok || code.length > end-at {
				return dst, false
			}
			out[n], at, bits = code.symbol, at+code.length, bits<<code.length
		}
	}
}
