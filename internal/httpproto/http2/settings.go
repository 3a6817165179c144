package http2

import "encoding/binary"

// A Setting is one that a peer tells of itself (RFC 9113 §6.5.2).
type Setting struct {
	ID    uint16
	Value uint32
}

// The settings.
const (
	HeaderTableSize uint16 = iota + 1
	EnablePush
	MaxConcurrentStreams
	InitialWindowSize
	MaxFrameSize
	MaxHeaderListSize
)

// AppendSettings appends a frame with settings.
func AppendSettings(dst []byte, list ...Setting) []byte {
	dst = Header{6 * len(list), Settings, 0, 0}.Append(dst)
	for _, s := range list {
		dst = binary.BigEndian.AppendUint16(dst, s.ID)
		dst = binary.BigEndian.AppendUint32(dst, s.Value)
	}
	return dst
}

// NextSetting returns the first setting of p, the payload of a Settings, and the rest of it.
func NextSetting(p []byte) (s Setting, rest []byte, err error) {
	if len(p) < 6 {
		return s, nil, Error{FrameSizeError, "no whole setting"}
	}
	s = Setting{binary.BigEndian.Uint16(p), binary.BigEndian.Uint32(p[2:])}
	switch {
	case s.ID == EnablePush && s.Value > 1, s.ID == MaxFrameSize && (s.Value < MinFrame || s.Value >= 1<<24):
		err = Error{ProtocolError, "a setting out of its range"}
	case s.ID == InitialWindowSize && s.Value > MaxWindow:
		err = Error{FlowControlError, "an initial window out of its range"}
	}
	return s, p[6:], err
}
