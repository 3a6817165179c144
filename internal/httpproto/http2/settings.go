package http2

import "encoding/binary"

// A Setting is one parameter of a SETTINGS frame (RFC 9113 §6.5.2).
type Setting struct {
	ID    uint16
	Value uint32
}

// The identifiers of the settings.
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

// PeerSettings holds the effects of a received SETTINGS frame. Other settings do not matter, because we never send a
// frame above [MinFrame] or add a field to the dynamic table.
type PeerSettings struct {
	InitialWindow int64 // the send window of a new stream
	HasTableSize  bool  // the next header block must begin with [NoTable]

	previous, largest int64 // the initial window before the frame, and the largest value set in it
}

// ParseSettings parses the payload of a SETTINGS frame. initialWindow is the initial window size before this frame.
func ParseSettings(p []byte, initialWindow int64) (PeerSettings, error) {
	all := PeerSettings{InitialWindow: initialWindow, previous: initialWindow, largest: initialWindow}
	for len(p) > 0 {
		s, rest, err := nextSetting(p)
		if err != nil {
			return PeerSettings{}, err
		}
		switch p = rest; s.ID {
		case HeaderTableSize:
			all.HasTableSize = true
		case InitialWindowSize:
			all.InitialWindow = int64(s.Value)
			all.largest = max(all.largest, all.InitialWindow)
		}
	}
	return all, nil
}

// Resize returns the new send window of an open stream. No value in the frame may overflow it (RFC 9113 §6.9.2).
func (s PeerSettings) Resize(window int64) (int64, error) {
	if window+s.largest-s.previous > MaxWindow {
		return window, Error{FlowControlError, "a window out of its range"}
	}
	return window + s.InitialWindow - s.previous, nil
}

// nextSetting returns the first setting of p, and the rest of p.
func nextSetting(p []byte) (s Setting, rest []byte, err error) {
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
