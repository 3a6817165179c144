package http2

import (
	"encoding/binary"
	"fmt"
)

// Preface is what a client says first (RFC 9113 §3.4).
const Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

const (
	// HeaderLen is the length in bytes of a [Header].
	HeaderLen = 9
	// MinFrame is the longest payload in bytes that everybody accepts.
	MinFrame = 16 << 10
	// MaxWindow is the largest window of flow control.
	MaxWindow = 1<<31 - 1
	// FirstWindow is that of a connection, and of its streams without a setting.
	FirstWindow = 1<<16 - 1
)

// A Type is that of a frame (RFC 9113 §6). Others are ignored.
type Type uint8

// The types of frames.
const (
	Data Type = iota
	Headers
	Priority
	ResetStream
	Settings
	PushPromise
	Ping
	GoAway
	WindowUpdate
	Continuation
)

// Flags of a frame; Ack is for Settings and Ping, the others for Data and Headers.
type Flags uint8

// The flags of frames.
const (
	Ack         Flags = 0x1
	EndStream   Flags = 0x1
	EndHeaders  Flags = 0x4
	Padded      Flags = 0x8
	Prioritized Flags = 0x20
)

// A Header begins a frame (RFC 9113 §4.1).
type Header struct {
	Length int // of the payload in bytes
	Type   Type
	Flags  Flags
	Stream uint32 // 0 is the connection
}

// ParseHeader reads the first HeaderLen bytes of b.
func ParseHeader(b []byte) Header {
	_ = b[HeaderLen-1]
	return Header{int(b[0])<<16 | int(b[1])<<8 | int(b[2]), Type(b[3]), Flags(b[4]), binary.BigEndian.Uint32(b[5:]) & MaxWindow}
}

// Put writes h to the first HeaderLen bytes of b.
func (h Header) Put(b []byte) {
	_ = b[HeaderLen-1]
	b[0], b[1], b[2], b[3], b[4] = byte(h.Length>>16), byte(h.Length>>8), byte(h.Length), byte(h.Type), byte(h.Flags)
	binary.BigEndian.PutUint32(b[5:], h.Stream)
}

// Append appends h.
func (h Header) Append(dst []byte) []byte {
	var b [HeaderLen]byte
	h.Put(b[:])
	return append(dst, b[:]...)
}

// Has reports whether a flag is set.
func (h Header) Has(f Flags) bool { return h.Flags&f != 0 }

// Content returns what a frame of Data or Headers carries in p, its payload: that without
// padding and priority.
func (h Header) Content(p []byte) ([]byte, error) {
	padding := 0
	if h.Has(Padded) {
		if len(p) == 0 {
			return nil, Error{FrameSizeError, "no length of its padding"}
		}
		padding, p = int(p[0]), p[1:]
	}
	if h.Type == Headers && h.Has(Prioritized) {
		if len(p) < 5 {
			return nil, Error{FrameSizeError, "no whole priority"}
		}
		p = p[5:]
	}
	if padding > len(p) {
		return nil, Error{ProtocolError, "more padding than payload"}
	}
	return p[:len(p)-padding], nil
}

// AppendWord appends a frame whose payload is one number: that of ResetStream or WindowUpdate.
func AppendWord(dst []byte, t Type, stream, word uint32) []byte {
	return binary.BigEndian.AppendUint32(Header{4, t, 0, stream}.Append(dst), word)
}

// AppendGoAway appends a GoAway: streams up to last are served.
func AppendGoAway(dst []byte, last uint32, c Code) []byte {
	dst = binary.BigEndian.AppendUint32(Header{8, GoAway, 0, 0}.Append(dst), last)
	return binary.BigEndian.AppendUint32(dst, uint32(c))
}

// A Code says why a stream or a connection ends (RFC 9113 §7).
type Code uint32

// The codes.
const (
	NoError Code = iota
	ProtocolError
	InternalError
	FlowControlError
	SettingsTimeout
	StreamClosed
	FrameSizeError
	RefusedStream
	Cancel
	CompressionError
	ConnectError
	EnhanceYourCalm
	InadequateSecurity
	HTTP11Required
)

// An Error says why the peer has broken the protocol, and with which code it is told.
type Error struct {
	Code Code
	Text string
}

// Error implements error.
func (e Error) Error() string { return fmt.Sprintf("HTTP/2: %s (code %d)", e.Text, e.Code) }
