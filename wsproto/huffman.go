package wsproto

import "math/bits"

// This file builds the Huffman codes of deflate (RFC 1951 §3.2), in the form that [Measure] needs.

const (
	maxLiterals  = 288
	maxDistances = 32
	tableBits    = 10 // Codes up to this length are found with one lookup.
	tableSize    = 1 << tableBits
	// maxShortBits is the most bits that a short symbol takes, so that three fit into one refill.
	maxShortBits = 18
)

// A symbol says what a code stands for. 0 stands for no code.
//
//	bits  0-5   number of bits in the stream: the code and the extra bits behind it
//	      6     isShort
//	      7     isEndOfBlock
//	      10    isLength
//	      11-14 length of the code
//	      16-20 mask of the extra bits that add to the value
//	      23-31 value: the bytes of content, or a code length. It is 0 for a distance, which adds nothing to the size
type symbol uint32

const (
	isShort      symbol = 1 << 6 // It has at most maxShortBits, and no extra bits add to its value.
	isEndOfBlock symbol = 1 << 7
	isLength     symbol = tableSize // A distance follows. This is also the offset of its part in [blockCodes].table.

	extraMask symbol = 31 << maskShift

	codeShift, maskShift, valueShift = 11, 16, 23
)

// width returns the number of bits that s takes in the stream.
func (s symbol) width() uint { return uint(s & 63) }

func (s symbol) codeBits() uint { return uint(s >> codeShift & 15) }

// value returns the value of s, which stands at the front of in.
func (s symbol) value(in uint64) int64 {
	return int64(s>>valueShift) + int64(in>>s.codeBits())&int64(s>>maskShift&31)
}

// withCode returns s, which has only its extra bits so far, with a code of n bits.
func (s symbol) withCode(n uint8) symbol {
	if s == 0 {
		return 0
	}
	if s += symbol(n) | symbol(n)<<codeShift; s.width() > maxShortBits || s&extraMask != 0 {
		s &^= isShort
	}
	return s
}

// A huffmanCode finds the symbol of a code of any length.
type huffmanCode struct {
	counts [16]uint16          // of codes, by length
	sorted [maxLiterals]symbol // by code
}

// find returns the symbol at the front of in, or 0.
func (c *huffmanCode) find(in uint64) symbol {
	code, first, index := 0, 0, 0
	for n := 1; n < len(c.counts); n++ {
		code |= int(in & 1)
		in >>= 1
		count := int(c.counts[n])
		if code-first < count {
			return c.sorted[index+code-first]
		}
		index += count
		first = (first + count) << 1
		code <<= 1
	}
	return 0
}

// build makes the code whose symbols have these lengths. It also fills table, whose length is a power of two, with the
// symbol for each value of the next bits, and with 0 where a code is longer. It reports false for an incomplete code,
// except that of a single symbol.
func (c *huffmanCode) build(table []symbol, lengths []uint8, symbols []symbol) bool {
	clear(c.counts[:])
	for _, n := range lengths {
		c.counts[n]++
	}
	used := len(lengths) - int(c.counts[0])
	c.counts[0] = 0
	var index [17]int // of the next symbol by length
	left := 1
	for n := 1; n < len(c.counts); n++ {
		count := int(c.counts[n])
		if left = left<<1 - count; left < 0 {
			return false
		}
		index[n+1] = index[n] + count
	}
	if single := used == 1 && c.counts[1] == 1; left > 0 && used > 0 && !single {
		return false
	}
	for i, n := range lengths {
		if n > 0 {
			c.sorted[index[n]] = symbols[i].withCode(n)
			index[n]++
		}
	}
	c.fill(table)
	return true
}

func (c *huffmanCode) fill(table []symbol) {
	var room [32]uint16
	withExtra := room[:0] // the first entries of the symbols whose value has extra bits
	table[0] = 0
	code, at := 0, 0
	for n := 1; 1<<n <= len(table); n++ { // The table doubles, because shorter codes do not depend on bit n.
		copy(table[1<<(n-1):1<<n], table)
		for range c.counts[n] {
			first := bits.Reverse16(uint16(code)) >> (16 - n)
			if table[first] = c.sorted[at]; c.sorted[at]&extraMask != 0 {
				withExtra = append(withExtra, first)
			}
			code, at = code+1, at+1
		}
		code <<= 1
	}
	for _, first := range withExtra {
		s := table[first]
		if 1<<s.width() > len(table) {
			continue
		}
		for i := int(first); i < len(table); i += 1 << s.codeBits() { // The index contains the extra bits.
			table[i] = s&(1<<maskShift-1) | isShort | symbol(s.value(uint64(i)))<<valueShift
		}
	}
}

// blockCodes are the two codes of a compressed block.
type blockCodes struct {
	table [2 * tableSize]symbol // literals and lengths, then distances
	codes [2]huffmanCode        // in the same order
}

func (c *blockCodes) build(literals, distances []uint8) bool {
	return c.codes[0].build(c.table[:tableSize], literals, literalSymbols[:]) &&
		c.codes[1].build(c.table[tableSize:], distances, distanceSymbols[:])
}

// lookUp returns the symbol at the front of in, which follows previous. It returns 0 if the code is longer than
// tableBits.
func (c *blockCodes) lookUp(previous symbol, in uint64) symbol {
	return c.table[previous&isLength|symbol(in)&(tableSize-1)]
}

// find is lookUp for a code of any length.
func (c *blockCodes) find(previous symbol, in uint64) symbol {
	if s := c.lookUp(previous, in); s != 0 {
		return s
	}
	return c.codes[previous&isLength/isLength].find(in)
}

// fixedCodes are the codes that no block has to bring (RFC 1951 §3.2.6).
var fixedCodes = func() *blockCodes {
	var lengths [maxLiterals + maxDistances]uint8
	for i := range lengths {
		switch {
		case i < 144:
			lengths[i] = 8
		case i < 256:
			lengths[i] = 9
		case i < 280:
			lengths[i] = 7
		case i < maxLiterals:
			lengths[i] = 8
		default:
			lengths[i] = 5
		}
	}
	c := new(blockCodes)
	c.build(lengths[:maxLiterals], lengths[maxLiterals:])
	return c
}()

// sizeOrder is the order in which the lengths of the code for lengths stand (RFC 1951 §3.2.7).
var sizeOrder = [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}

// These are the symbols without their codes. Those that may not be used are 0.
var (
	literalSymbols  = literalsOf()
	distanceSymbols = distancesOf()
	sizeSymbols     = func() (s [len(sizeOrder)]symbol) {
		for i := range s {
			s[i] = isShort | symbol(i)<<valueShift
		}
		return s
	}()
)

func literalsOf() (s [maxLiterals]symbol) {
	for i := range 256 {
		s[i] = isShort | 1<<valueShift
	}
	s[256] = isEndOfBlock
	length := symbol(3)
	for i := 257; i < 285; i++ {
		extra := symbol(max(0, (i-261)/4))
		s[i] = isShort | isLength | extra | (1<<extra-1)<<maskShift | length<<valueShift
		length += 1 << extra
	}
	s[285] = isShort | isLength | 258<<valueShift
	return s
}

func distancesOf() (s [maxDistances]symbol) {
	for i := range 30 {
		s[i] = isShort | symbol(max(0, (i-2)/2))
	}
	return s
}
