package wsproto

import "encoding/binary"

// A Cursor tracks the frame boundaries in a stream of frames that is forwarded without being decoded. It validates
// nothing. The zero value stands before the first frame.
type Cursor struct {
	payload  uint64   // bytes left of the current frame's masking key and payload
	header   [10]byte // the current header up to its masking key
	have     uint8    // bytes in header; 0 once it is complete
	closed   bool
	messages uint32
}

// AtBoundary reports whether the next byte begins a frame.
func (c *Cursor) AtBoundary() bool { return c.have == 0 && c.payload == 0 }

// SawClose reports whether a Close frame has begun.
func (c *Cursor) SawClose() bool { return c.closed }

// CloseCode returns the status code if the cursor has just passed an unmasked Close frame, and 0 otherwise. The code is
// not saved in a snapshot.
func (c *Cursor) CloseCode() Code {
	switch {
	case !c.closed || !c.AtBoundary() || Opcode(c.header[0]&0x0F) != OpClose || c.header[1] > maxControl:
		return 0
	case c.header[1] < 2:
		return CodeNoStatus
	}
	return Code(binary.BigEndian.Uint16(c.header[2:]))
}

// Messages returns the number of messages whose first frame header the cursor has passed. The count wraps around, and
// is not saved in a snapshot.
func (c *Cursor) Messages() uint32 { return c.messages }

// Skip advances over all of p.
func (c *Cursor) Skip(p []byte) {
	for len(p) > 0 {
		p = p[c.SkipFrame(p):]
	}
}

// SkipFrame advances over at most one frame: the rest of the current frame, or the next frame if the cursor is at a
// boundary. It returns the number of bytes of p consumed, which is len(p) if the frame does not end in p.
func (c *Cursor) SkipFrame(p []byte) (n int) {
	if c.payload == 0 {
		n = c.skipHeader(p)
	}
	rest := min(c.payload, uint64(len(p)-n))
	if c.closed {
		c.keepCloseCode(p[n:][:rest])
	}
	c.payload -= rest
	return n + int(rest)
}

// keepCloseCode saves the status code of a Close frame in header[2:4]. p holds the next bytes of the frame's payload,
// and may contain only part of the code.
func (c *Cursor) keepCloseCode(p []byte) {
	if passed := uint64(c.header[1]) - c.payload; passed < 2 {
		copy(c.header[2+passed:4], p)
	}
}

func (c *Cursor) skipHeader(p []byte) (n int) {
	for n < len(p) {
		c.header[c.have] = p[n]
		c.have++
		n++
		length := c.header[1] &^ bitMask
		switch {
		case c.have == 2 && length < 126:
			c.payload = uint64(length)
		case c.have == 4 && length == 126:
			c.payload = uint64(binary.BigEndian.Uint16(c.header[2:]))
		case c.have == 10:
			c.payload = binary.BigEndian.Uint64(c.header[2:]) &^ (1 << 63)
		default:
			continue
		}
		if c.header[1]&bitMask != 0 {
			c.payload += 4
		}
		op := Opcode(c.header[0] & 0x0F)
		c.have, c.closed = 0, c.closed || op == OpClose
		c.countMessage(op)
		break
	}
	return n
}

func (c *Cursor) countMessage(op Opcode) {
	if op != OpContinuation && !op.Control() {
		c.messages++
	}
}

// Append appends a snapshot of c for [Cursor.Restore]: the payload left, whether a Close frame was seen, and the
// incomplete header with its length.
func (c *Cursor) Append(dst []byte) []byte {
	var closed byte
	if c.closed {
		closed = 1
	}
	dst = append(binary.BigEndian.AppendUint64(dst, c.payload), closed, c.have)
	return append(dst, c.header[:c.have]...)
}

// Restore sets c from the snapshot at the start of b, and returns the remaining bytes. ok is false if b does not start
// with a valid snapshot.
func (c *Cursor) Restore(b []byte) (rest []byte, ok bool) {
	const fixed = 10
	if len(b) < fixed || int(b[9]) >= len(c.header) || len(b) < fixed+int(b[9]) {
		return nil, false
	}
	*c = Cursor{payload: binary.BigEndian.Uint64(b), closed: b[8] != 0, have: b[9]}
	return b[fixed+copy(c.header[:c.have], b[fixed:]):], true
}

// Cursor returns a cursor at the position of d, which must decode a client's frames.
func (d *Decoder) Cursor() (c Cursor) {
	if d.flags&inFrame != 0 {
		c.payload = uint64(d.left)
	} else {
		c.Skip(d.head[:d.have])
	}
	return c
}

// SkipMessages advances over p, and stops before a frame that would bring the number of new messages above most. It
// returns the number of bytes consumed, and the number of messages that begin in them. Control frames and continuation
// frames do not count as messages.
func (c *Cursor) SkipMessages(p []byte, most int) (n, messages int) {
	for n < len(p) {
		if !c.AtBoundary() {
			n += c.SkipFrame(p[n:])
			continue
		}
		op := Opcode(p[n] & 0x0F)
		if op != OpContinuation && !op.Control() {
			if messages == most {
				break
			}
			messages++
		}
		if size := shortFrame(p[n:]); size > 0 && op != OpClose {
			n += size
			c.countMessage(op)
		} else {
			n += c.SkipFrame(p[n:])
		}
	}
	return n, messages
}

// shortFrame returns the size of the frame at the start of p if the frame is masked, complete and has a 7-bit length.
// Otherwise it returns 0.
func shortFrame(p []byte) int {
	if len(p) < 2 || p[1] < bitMask || p[1]&^bitMask >= 126 {
		return 0
	}
	if size := 6 + int(p[1]&^bitMask); size <= len(p) {
		return size
	}
	return 0
}
