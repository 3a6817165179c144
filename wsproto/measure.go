package wsproto

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
)

// Measure checks the size of a compressed message, whose payload over all its frames is src, without decompressing it.
// A reference to earlier content states its length, so the exact size needs no window, also with context takeover.
//
// The error is a *CloseError: 1009 if the content exceeds maxOut, and 1007 if src is not deflate. Unlike [Inflate],
// it sets no limit on the ratio of compression, since its cost does not grow with the content.
// A message must end with a block (RFC 7692 §7.2.1), or else a receiver that keeps its context would read
// the next one differently than Measure does. Text, and how far back a reference reaches, are left to the receiver.
// Measure is safe for any goroutine.
func Measure(src []byte, maxOut int64, pause Pause) (err error) {
	m := measures.Get().(*measure)
	m.buf = append(append(append(m.buf[:0], src...), flushTail...), make([]byte, 2*8)...)
	m.end = len(src) + len(flushTail)
	m.at, m.bits, m.n, m.size, m.streams, m.limit = 0, 0, 0, 0, 0, (&Limits{MaxMessage: maxOut}).maxMessage(false)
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

	streams int // final blocks so far

	// These describe the current dynamic block.
	lengths   [maxLiterals + maxDistances]uint8
	codes     blockCodes
	sizes     huffmanCode // the code for lengths
	sizeTable [1 << 7]symbol
}

var measures = sync.Pool{New: func() any { return new(measure) }}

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
		ok = m.content(fixedCodes)
	case 2:
		ok = m.dynamic() && m.content(&m.codes)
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

// content counts what a compressed block stands for.
func (m *measure) content(c *blockCodes) bool {
	var s symbol
	for m.size <= m.limit {
		if m.at > m.last && !m.advance(m.at) || m.over() {
			return false
		}
		s = m.skim(c, s)
		m.fill()
		if s = c.find(s, m.bits); s == 0 {
			return false
		}
		m.size += s.value(m.bits)
		m.take(s.width())
		if s&isEndOfBlock != 0 {
			return m.size <= m.limit && !m.over()
		}
	}
	return false
}

// skim counts short symbols in threes, until it meets another kind or has read beyond m.last. s is the symbol
// before them, and the result is the last one that it has counted.
//
// This is nearly all of the work. No processor can predict whether a literal or a match comes next, so skim takes the
// same steps for literals, lengths and distances, and lets each symbol choose the table for the next.
func (m *measure) skim(c *blockCodes, s symbol) symbol {
	in, n := m.bits, m.n // With more variables than these, the compiler runs out of registers.
	for m.at <= m.last {
		in |= binary.LittleEndian.Uint64(m.buf[m.at:m.at+8]) << (n & 63)
		m.bits, m.at = in, m.at+int(n^63)>>3
		n |= 56
		first := c.lookUp(s, in)
		in >>= first.width()
		second := c.lookUp(first, in)
		in >>= second.width()
		third := c.lookUp(second, in)
		if first&second&third&isShort == 0 {
			m.n = n
			return s
		}
		sum := uint64(first) + uint64(second) + uint64(third) // Neither the widths nor the values overflow their fields.
		s, in, n = third, in>>third.width(), n-symbol(sum).width()
		m.size += int64(sum >> valueShift)
	}
	m.bits, m.n = in, n
	return s
}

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
	if !m.sizes.build(m.sizeTable[:], lengths[:], sizeSymbols[:]) || !m.readLengths(m.lengths[:literals+distances]) || m.lengths[256] == 0 {
		return false
	}
	return m.codes.build(m.lengths[:literals], m.lengths[literals:literals+distances])
}

// readLengths reads the lengths of the two codes of a block.
func (m *measure) readLengths(to []uint8) bool {
	for i := 0; i < len(to); {
		if m.n < 16 {
			if m.fill(); m.over() {
				return false
			}
		}
		s := m.sizeTable[m.bits%uint64(len(m.sizeTable))]
		if s == 0 {
			return false
		}
		m.take(s.width())
		value, times := uint8(s>>valueShift), 1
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
