// Package firstclose reads the first Close frame of a WebSocket whose bytes are forwarded without being decoded. That
// frame says why the WebSocket ends, because the second one only answers it (RFC 6455 §5.5.1).
//
// The forwarder already follows the frame headers of each direction with a [wsproto.Cursor]. It calls [Reader.Read] only
// once a cursor has passed the header of a Close frame, so other frames cost nothing here:
//
//	before := cursor
//	cursor.Skip(p)
//	if cursor.SawClose() {
//		reader.Read(session.Client, before, p)
//	}
package firstclose

import (
	"encoding/binary"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// These describe the header of a control frame (RFC 6455 §5.2).
const (
	maskBit    = 0x80
	maskBytes  = 4
	maxPayload = 125
)

// A Reader holds the first Close frame of one WebSocket. The zero value has seen none, and is as small as a pointer.
type Reader struct{ first *frame }

// A frame is a Close frame, or as much of it as has arrived.
type frame struct {
	sender    session.Party
	isPartial bool   // More bytes of the frame are expected.
	length    byte   // length is the last byte of the header. In a valid frame, it has the mask bit and the length.
	body      []byte // body is the masking key, if there is one, and the payload.

	code   wsproto.Code // code is 0 while it is unknown.
	reason string
}

// Read examines p, the next bytes from sender, in which a Close frame begins or after which one has begun. before is the
// position in the sender's frames at the start of p. Read reports whether the WebSocket's first Close frame begins in p.
// It neither retains nor modifies p.
func (r *Reader) Read(sender session.Party, before wsproto.Cursor, p []byte) (isFirst bool) {
	if isFirst = r.first == nil; isFirst {
		n := skipToCloseBody(&before, p)
		r.first = &frame{sender: sender, isPartial: n > 0}
		if n > 0 {
			r.first.length, p = p[n-1], p[n:]
		}
	}
	if f := r.first; f.sender == sender && f.isPartial {
		f.collect(before, p)
	}
	return isFirst
}

// Sent records a Close frame of the gateway's own, unless another has come first.
func (r *Reader) Sent(code wsproto.Code, reason string) {
	if r.first == nil {
		r.first = &frame{sender: session.Gateway, code: code, reason: reason}
	}
}

// Disconnected records that a peer's connection has ended. A Close frame that the other peer sends in reaction is not the
// cause, and is ignored.
func (r *Reader) Disconnected() { r.Sent(wsproto.CodeAbnormal, "") }

// Missed records that a Close frame has passed unread, or may do so. The status is unknown from then on.
func (r *Reader) Missed() { r.first = &frame{sender: session.Unknown} }

// Status returns the code and the reason of the first Close frame. The code is 1005 if the frame has none, and 1006 if
// there was no such frame (RFC 6455 §7.1.5). It is 0 if the frame was missed, cut short or malformed. The reason may be
// any bytes.
func (r *Reader) Status() (code wsproto.Code, reason string) {
	if r.first == nil {
		return wsproto.CodeAbnormal, ""
	}
	return r.first.code, r.first.reason
}

// skipToCloseBody advances c to the end of the first Close frame's header, and returns that offset in p. It returns 0 if
// c is past that header already.
func skipToCloseBody(c *wsproto.Cursor, p []byte) (n int) {
	for n < len(p) && !c.SawClose() {
		ahead := *c
		if size := ahead.SkipFrame(p[n:]); ahead.SawClose() {
			n += c.SkipFrame(p[n : n+1])
		} else {
			*c, n = ahead, n+size
		}
	}
	return n
}

// collect adds the part of p that belongs to the frame, and decodes the frame if it ends there. c is the position at the
// start of p.
func (f *frame) collect(c wsproto.Cursor, p []byte) {
	if !c.AtBoundary() {
		n := c.SkipFrame(p)
		if len(f.body)+n > maskBytes+maxPayload {
			f.isPartial, f.body = false, nil
			return
		}
		f.body = append(f.body, p[:n]...)
	}
	if c.AtBoundary() {
		f.code, f.reason = decode(f.length, f.body)
		f.isPartial, f.body = false, nil
	}
}

// decode returns the status in the body of a Close frame, which it unmasks in place, or 0 if the frame is malformed.
func decode(length byte, body []byte) (code wsproto.Code, reason string) {
	var key [maskBytes]byte
	if length&maskBit != 0 {
		body = body[copy(key[:], body):]
	}
	for i := range body {
		body[i] ^= key[i%maskBytes]
	}
	switch {
	case len(body) != int(length&^maskBit), len(body) == 1, len(body) > maxPayload:
		return 0, ""
	case len(body) == 0:
		return wsproto.CodeNoStatus, ""
	}
	return wsproto.Code(binary.BigEndian.Uint16(body)), string(body[2:])
}
