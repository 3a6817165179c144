package websocket

import (
	"encoding/binary"

	"github.com/kzfast/kzfast/wsproto"
)

// keepingMask returns the limits for the next frame. They leave it masked if nobody reads it.
func (s *Conn) keepingMask(limits *wsproto.Limits) *wsproto.Limits {
	if r := s.recv.Pair(); r == nil || s.extra != nil || s.heartbeat() != nil || !r.ForwardsUnread(s) {
		return limits
	}
	kept := &s.loop().maskKept
	*kept = *limits
	kept.KeepMask = true
	return kept
}

// unmask takes off the mask that the decoder has left on f.
func unmask(f *wsproto.Frame) {
	if f.Mask != [4]byte{} {
		wsproto.Mask(f.Data, f.Mask, f.Off)
		f.Mask = [4]byte{}
	}
}

// xor returns the mask that has the effect of both.
func xor(a, b [4]byte) (both [4]byte) {
	binary.LittleEndian.PutUint32(both[:], binary.LittleEndian.Uint32(a[:])^binary.LittleEndian.Uint32(b[:]))
	return both
}
