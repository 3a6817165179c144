package wsproto

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"sync"
)

// Measure checks a compressed message, whose payload over all its frames is src, without decompressing it. A reference
// to earlier content states its length, so the exact size needs no window. With hasContext, references may reach into
// earlier messages.
//
// The error is a *CloseError: 1009 if the content exceeds maxOut, and 1007 if src is not deflate. Unlike [Inflate],
// it sets no limit on the ratio of compression, since its cost does not grow with the content.
// A message must end with a block (RFC 7692 §7.2.1), or else a receiver that keeps its context would read
// the next one differently than Measure does. Text is not checked. Measure is safe for any goroutine.
func Measure(src []byte, maxOut int64, hasContext bool, pause Pause) (err error) {
	m := measures.Get().(*measure)
	m.buf = append(append(append(m.buf[:0], src...), flushTail...), make([]byte, 2*8)...)
	m.end = len(src) + len(flushTail)
	m.at, m.bits, m.n, m.size, m.streams, m.limit = 0, 0, 0, 0, 0, (&Limits{MaxMessage: maxOut}).maxMessage(false)
	if m.history = 0; hasContext {
		m.history = window
	}
	if m.pause, m.last = pause, len(m.buf)-8; pause != nil {
		m.last = min(m.last, PaceBytes)
	}
	for m.block() {
	}
	switch {
	case m.size > m.limit:
		err = errInflatesBeyond(len(src), m.limit)
	case !m.whole:
		err = &CloseError{CodeInvalidPayload, errNotDeflate}
	}
	m.whole, m.pause = false, nil
	if cap(m.buf) > keepBuffer {
		m.buf = nil
	}
	measures.Put(m)
	return err
}

var errNotDeflate = errors.New("compressed message is not valid deflate")

func errInflatesBeyond(compressed int, limit int64) error {
	return &CloseError{CodeTooBig, fmt.Errorf("%d compressed bytes inflate to more than %d", compressed, limit)}
}

// A measure reads a deflate stream (RFC 1951) and counts what it would inflate to.
type measure struct {
	buf   []byte // the stream, its tail, and what reads of eight bytes may touch
	end   int    // of the tail
	at    int    // bytes of buf that are in bits, or were
	bits  uint64 // read and not used, the next one lowest
	n     uint   // how many of them
	size  int64  // so far
	limit int64
	whole bool // the stream ends where the message does
	last  int  // from behind here, eight bytes are read only after advance
	pause Pause

	history int64 // bytes of earlier messages that a match may reach
	streams int   // final blocks so far

	lengths          [maxLiterals + maxDistances]uint8
	literals         codes
	distances, sizes codes
}

var measures = sync.Pool{New: func() any { return new(measure) }}

const (
	maxLiterals  = 288
	maxDistances = 32
	tableBits    = 9 // of codes that are found at once
)

// A symbol says what a code stands for:
//
//	bits  0-4   length of the code
//	      5-9   number of extra bits behind it
//	      10-11 its kind
//	      12-   length or distance without the extra bits
type symbol uint32

const (
	literal symbol = iota << 10
	match
	endOfBlock
	kinds = 3 << 10
)

// codes are the symbols of a Huffman code.
type codes struct {
	table  [1 << tableBits]symbol // by the next bits; 0 for longer codes, and for none
	counts [16]uint16             // of codes by length
	sorted [maxLiterals]symbol    // by code
}

// next gives the symbol at the front of bits, 0 for none.
func (c *codes) next(in uint64) symbol {
	if s := c.table[in&(1<<tableBits-1)]; s != 0 {
		return s
	}
	return c.long(in)
}

// long is next for any code.
func (c *codes) long(in uint64) symbol {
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

// build makes the code whose symbols have these lengths. It reports false for one that is not complete, but
// that of a single symbol.
func (c *codes) build(lengths []uint8, symbols []symbol) bool {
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
			c.sorted[index[n]] = symbols[i] | symbol(n)
			index[n]++
		}
	}
	c.table[0] = 0
	code, at := 0, 0
	for n := 1; n <= tableBits; n++ { // a longer code ends a shorter one, or what begins none yet
		copy(c.table[1<<(n-1):1<<n], c.table[:])
		for range c.counts[n] {
			c.table[bits.Reverse16(uint16(code))>>(16-n)] = c.sorted[at]
			code, at = code+1, at+1
		}
		code <<= 1
	}
	return true
}

// fill has at least 56 bits there, of which those behind the end are 0.
func (m *measure) fill() {
	if m.at+8 > len(m.buf) { // then all has been used, and more
		m.at, m.bits, m.n = len(m.buf), 0, 63
		return
	}
	m.bits |= binary.LittleEndian.Uint64(m.buf[m.at:]) << m.n
	m.at += int(63-m.n) >> 3
	m.n |= 56
}

func (m *measure) take(n uint) (v int) {
	v = int(m.bits & (1<<n - 1))
	m.bits >>= n
	m.n -= n
	return v
}

// over reports whether more has been used than there is.
func (m *measure) over() bool { return m.at-int(m.n>>3) > m.end }

// block reads a block and reports whether another one follows.
func (m *measure) block() bool {
	if m.at > m.last && m.at <= len(m.buf)-8 && !m.advance(m.at) {
		return false
	}
	m.fill()
	isFinal := m.take(1) == 1
	if m.over() {
		return false
	}
	ok := false
	switch m.take(2) {
	case 0:
		ok = m.stored()
	case 1:
		ok = m.content(fixedLiterals, fixedDistances)
	case 2:
		ok = m.dynamic() && m.content(&m.literals, &m.distances)
	}
	return ok && (!isFinal || m.nextStream())
}

// nextStream moves past the end of a final block, and reports whether another deflate stream follows in the message
// (RFC 7692 §7.2.3.4). Senders may omit the empty block that should come next.
func (m *measure) nextStream() bool {
	m.take(m.n & 7)
	m.streams++
	m.whole = m.at-int(m.n>>3) == m.end-len(flushTail)
	return !m.whole && m.streams < maxStreams
}

// stored reads a block that is not compressed. An empty one ends each message.
func (m *measure) stored() bool {
	m.take(m.n & 7)
	m.fill()
	n := m.take(16)
	if m.take(16) != n^0xFFFF {
		return false
	}
	to := m.at - int(m.n>>3) + n
	if to >= m.end {
		m.whole = to == m.end && n == 0
		return false
	}
	m.size += int64(n)
	m.at, m.bits, m.n = to, 0, 0
	return m.size <= m.limit
}

// content counts what a compressed block stands for. It is most of the work, and keeps what it needs at hand.
func (m *measure) content(literals, distances *codes) bool {
	bits, n, at, size, buf := m.bits, m.n, m.at, m.size, m.buf
	for size <= m.limit {
		if n < 48 {
			if at > m.last && !m.advance(at) || at-int(n>>3) > m.end {
				return false
			}
			bits |= binary.LittleEndian.Uint64(buf[at:]) << (n & 63)
			at += int(63-n) >> 3
			n |= 56
		}
		s := literals.table[bits&(1<<tableBits-1)]
		if s == 0 {
			if s = literals.long(bits); s == 0 {
				return false
			}
		}
		bits >>= s & 31
		n -= uint(s & 31)
		if s&kinds == literal {
			size++
			continue
		}
		if s&kinds == endOfBlock {
			m.bits, m.n, m.at, m.size = bits, n, at, size
			return !m.over()
		}
		extra := s >> 5 & 31
		length := int64(s>>12) + int64(bits&(1<<extra-1))
		bits >>= extra
		d := distances.table[bits&(1<<tableBits-1)]
		if d == 0 {
			if d = distances.long(bits); d == 0 {
				return false
			}
		}
		bits >>= d & 31
		more := d >> 5 & 31
		back := int64(d>>12) + int64(bits&(1<<more-1))
		bits >>= more
		n -= uint(extra + d&31 + more)
		if back > min(size+m.history, window) || length > 258 {
			return false
		}
		size += length
	}
	m.size = size
	return false
}

// fixedLiterals and fixedDistances are the codes that no block has to bring (RFC 1951 §3.2.6).
var fixedLiterals, fixedDistances = func() (l, d *codes) {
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
	l, d = new(codes), new(codes)
	l.build(lengths[:maxLiterals], literalSymbols[:])
	d.build(lengths[maxLiterals:], distanceSymbols[:])
	return l, d
}()

// sizeOrder is the order in which the lengths of the code for lengths stand (RFC 1951 §3.2.7).
var sizeOrder = [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}

func (m *measure) dynamic() bool {
	m.fill()
	literals, distances, sizes := 257+m.take(5), 1+m.take(5), 4+m.take(4)
	if literals > 286 || distances > 30 {
		return false
	}
	var lengths [len(sizeOrder)]uint8
	for _, i := range sizeOrder[:sizes] {
		if m.n < 3 {
			m.fill()
		}
		lengths[i] = uint8(m.take(3))
	}
	if !m.sizes.build(lengths[:], sizeSymbols[:]) || !m.readLengths(m.lengths[:literals+distances]) || m.lengths[256] == 0 {
		return false
	}
	return m.literals.build(m.lengths[:literals], literalSymbols[:]) && m.distances.build(m.lengths[literals:literals+distances], distanceSymbols[:])
}

// readLengths reads the lengths of the two codes of a block.
func (m *measure) readLengths(to []uint8) bool {
	for i := 0; i < len(to); {
		if m.n < 16 {
			if m.fill(); m.over() {
				return false
			}
		}
		s := m.sizes.next(m.bits)
		if s == 0 {
			return false
		}
		m.take(uint(s & 31))
		value, times := uint8(s>>12), 1
		switch value {
		case 16:
			if i == 0 {
				return false
			}
			value, times = to[i-1], 3+m.take(2)
		case 17:
			value, times = 0, 3+m.take(3)
		case 18:
			value, times = 0, 11+m.take(7)
		}
		if i+times > len(to) {
			return false
		}
		for range times {
			to[i] = value
			i++
		}
	}
	return true
}

// The symbols without the length of their code. Those that may not be used have none.
var (
	literalSymbols  = literalsOf()
	distanceSymbols = distancesOf()
	sizeSymbols     = func() (s [len(sizeOrder)]symbol) {
		for i := range s {
			s[i] = symbol(i) << 12
		}
		return s
	}()
)

func literalsOf() (s [maxLiterals]symbol) {
	for i := range 256 {
		s[i] = literal
	}
	s[256] = endOfBlock
	length := 3
	for i := 257; i < 285; i++ {
		extra := max(0, (i-261)/4)
		s[i] = match | symbol(extra)<<5 | symbol(length)<<12
		length += 1 << extra
	}
	s[285] = match | 258<<12
	s[286], s[287] = match|259<<12, match|259<<12 // which is too long
	return s
}

func distancesOf() (s [maxDistances]symbol) {
	distance := 1
	for i := range 30 {
		extra := max(0, (i-2)/2)
		s[i] = symbol(extra)<<5 | symbol(distance)<<12
		distance += 1 << extra
	}
	s[30], s[31] = 1<<31, 1<<31 // further back than the window
	return s
}
