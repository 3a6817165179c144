package wse

import "slices"

const (
	typeDelimited = 0x00
	typeCommand   = 0x01
	typeBinary    = 0x80
	typeText      = 0x81
	typePing      = 0x89
	typePong      = 0x8A
)

// Command frames are the same in every encoding downstream: none of their
// bytes needs an escape.
const (
	nopFrame       = "\x0100\xFF"
	reconnectFrame = "\x0101\xFF"
	closeFrame     = "\x0102\xFF"
)

// AppendMessage appends one message as the server sends it in e: text stays
// text in mixed encodings and becomes binary in the others.
func AppendMessage(dst []byte, e Encoding, text bool, payload []byte) []byte {
	if text && e.isText() { // the encodings of scripts
		payload = splitSurrogates(payload)
	}
	dst = appendHeader(dst, e, text, int64(len(payload)))
	return appendPayload(dst, e, payload)
}

// appendHeader appends type and length of a message of n payload bytes, for a
// payload that follows in pieces by appendPayload.
func appendHeader(dst []byte, e Encoding, text bool, n int64) []byte {
	var h [1 + 5]byte
	h[0] = typeBinary
	if text && e.Mixed() {
		h[0] = typeText
	}
	return appendPayload(dst, e, appendLen(h[:1], n))
}

// appendPayload appends payload bytes, escaped where e escapes. Pieces of one
// payload may be appended one after the other.
func appendPayload(dst []byte, e Encoding, p []byte) []byte {
	if e >= Escaped {
		return appendEscaped(dst, p)
	}
	return append(dst, p...)
}

// appendLen appends n, below 2^35, as LEN.
func appendLen(dst []byte, n int64) []byte {
	shift := 28
	for shift > 0 && n>>shift == 0 {
		shift -= 7
	}
	for ; shift > 0; shift -= 7 {
		dst = append(dst, 0x80|byte(n>>shift)&0x7f)
	}
	return append(dst, byte(n)&0x7f)
}

// AppendNOP appends a NOP, the heartbeat of a downstream.
func AppendNOP(dst []byte) []byte { return append(dst, nopFrame...) }

// AppendReconnect appends RECONNECT. Nothing may follow it in a body.
func AppendReconnect(dst []byte) []byte { return append(dst, reconnectFrame...) }

// AppendClose appends CLOSE. Only RECONNECT may follow.
func AppendClose(dst []byte) []byte { return append(dst, closeFrame...) }

// AppendPing appends a ping; only for sessions created with
// X-Accept-Commands: ping.
func AppendPing(dst []byte, e Encoding) []byte { return appendPayload(dst, e, pingFrame) }

// AppendPong appends a pong; see [AppendPing].
func AppendPong(dst []byte, e Encoding) []byte { return appendPayload(dst, e, pongFrame) }

var (
	pingFrame = []byte{typePing, 0}
	pongFrame = []byte{typePong, 0}
)

// AppendPadding appends the one command frame that pads a body, of which
// written bytes are out already, to total bytes (.kp, protocol.md §6.5). With
// nothing to pad it appends nothing.
func AppendPadding(dst []byte, written, total int) []byte {
	k := (total - written) / 2
	if k <= 0 {
		return dst
	}
	return append(AppendRepeated(append(dst, typeCommand), "00", k), 0xFF)
}

// AppendRepeated appends unit n times, at the speed of a copy. Clients choose how much padding they get.
func AppendRepeated(dst []byte, unit string, n int) []byte {
	if n <= 0 {
		return dst
	}
	start, size := len(dst), n*len(unit)
	dst = append(slices.Grow(dst, size), unit...)
	for done := len(unit); done < size; done = len(dst) - start {
		dst = append(dst, dst[start:][:min(done, size-done)]...)
	}
	return dst
}

func appendEscaped(dst, p []byte) []byte {
	from := 0
	for i, c := range p {
		if code := escapes[c]; code != 0 {
			dst = append(append(dst, p[from:i]...), 0x7F, code)
			from = i + 1
		}
	}
	return append(dst, p[from:]...)
}

// escapes has what stands behind 7F for the bytes that are escaped.
var escapes = [256]byte{0x00: '0', '\n': 'n', '\r': 'r', 0x7F: 0x7F}
