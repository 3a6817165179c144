package front

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	// maskedHeader is the size in bytes of a masked WebSocket frame header, for a payload of up to 125 bytes.
	maskedHeader = 6
	// deflateOverhead is an upper bound on the bytes that compression adds to a heartbeat.
	deflateOverhead = 16
)

func (b *bridge) hasHeartbeat() bool {
	return b.clientFrames != nil && b.frames.signals != nil && b.frames.signals.Heartbeat != nil
}

// withoutClientContext adds client_no_context_takeover to a permessage-deflate response, which a server may always do
// (RFC 7692 §7.1.1.2). Otherwise later messages could refer to a heartbeat that the backend has never seen.
func withoutClientContext(extension []byte) []byte {
	const parameter = "client_no_context_takeover"
	if bytes.Contains(extension, []byte(parameter)) {
		return extension
	}
	return append(slices.Clip(extension), "; "+parameter...)
}

// filterHeartbeats forwards the client's bytes, except for its heartbeats, which it echoes.
func (b *bridge) filterHeartbeats(p []byte) {
	s := b.frames.signals
	for len(s.Held) > 0 && len(p) > 0 {
		n := min(s.candidateSize(s.Held)-len(s.Held), len(p))
		begun := append(s.Held, p[:n]...) //nolint:gocritic // filterFrames puts it back if it is still incomplete
		s.Held, p = begun[:0], p[n:]
		b.filterFrames(begun)
	}
	b.filterFrames(p)
}

// filterFrames forwards the frames in p and echoes the heartbeats among them. It buffers an incomplete frame that may
// be a heartbeat in Signals.Held, which must be empty on entry.
func (b *bridge) filterFrames(p []byte) {
	s, cursor := b.frames.signals, *b.clientFrames
	for n := 0; n < len(p); {
		size := 0
		if cursor.AtBoundary() {
			size = s.candidateSize(p[n:])
		}
		switch {
		case n+size > len(p):
			s.Held, p = append(s.Held, p[n:]...), p[:n]
		case size > 0 && s.isHeartbeat(p[n:n+size]):
			b.toServer(p[:n])
			p, n = p[n+size:], 0
			if len(s.Owed) == 0 && !b.conn.Congested() { // Skip the echo if data is queued, since any data shows that we are alive.
				b.sendText(s.Heartbeat)
			}
		default:
			n += cursor.SkipFrame(p[n:])
		}
	}
	b.toServer(p)
}

// candidateSize returns how many bytes of the client frame at the start of p are needed to tell whether the frame is a
// heartbeat. It returns 0 if the frame cannot be a heartbeat.
func (s *Signals) candidateSize(p []byte) int {
	isDeflated := s.Deflate && p[0] == finalText|deflatedBit
	switch {
	case p[0] != finalText && !isDeflated:
		return 0
	case len(p) == 1:
		return 2
	}
	length := int(p[1] ^ maskBit)
	mayInflateToHeartbeat := isDeflated && length <= len(s.Heartbeat)+deflateOverhead
	if length == len(s.Heartbeat) || mayInflateToHeartbeat {
		return maskedHeader + length
	}
	return 0
}

func (s *Signals) isHeartbeat(frame []byte) bool {
	var scratch [maxShortPayload]byte
	payload := scratch[:len(frame)-maskedHeader]
	for i := range payload {
		payload[i] = frame[maskedHeader+i] ^ frame[2+i%4]
	}
	if frame[0]&deflatedBit == 0 {
		return bytes.Equal(payload, s.Heartbeat)
	}
	// Inflate into a buffer that also fits ordinary messages, because each overflow would allocate an error.
	const room = 1 << 10
	buffer := buffers.Get(room)
	defer buffers.Put(buffer)
	text, err := wsproto.Inflate(buffer.B[:0], payload, room)
	return err == nil && bytes.Equal(text, s.Heartbeat)
}
