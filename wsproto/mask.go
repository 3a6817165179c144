package wsproto

import (
	"crypto/subtle"
	"encoding/binary"
	"math/bits"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// shortMask is the number of bytes up to which words are faster than the library.
const shortMask = 256

// longMask is the number of bytes from which the vector instructions of [subtle.XORBytes] repay spelling the mask out.
const longMask = 2 << 10

// Mask XORs p with mask in place (RFC 6455 §5.3); doing it twice restores p.
// off is the offset of p in the frame's payload, so that a payload may be
// masked in pieces of any length.
func Mask(p []byte, mask [4]byte, off int64) {
	if checked.Enabled {
		checked.Inspect(p)
	}
	key := bits.RotateLeft32(binary.LittleEndian.Uint32(mask[:]), -8*int(off&3))
	if len(p) >= longMask {
		p = maskBlocks(p, key)
	}
	if len(p) > shortMask {
		whole := len(p) &^ 15
		binary.LittleEndian.PutUint32(mask[:], key)
		ws.Cipher(p[:whole], mask, 0)
		p = p[whole:]
	}
	// The last bytes are a word that may overlap the one before, and is read before that is
	// written. The library takes them one by one, which is half of its time for short messages.
	n := len(p)
	switch last := -8 * (n & 3); {
	case n >= 8:
		key := uint64(key)<<32 | uint64(key)
		end := binary.LittleEndian.Uint64(p[n-8:]) ^ bits.RotateLeft64(key, last)
		maskWords(p, key)
		binary.LittleEndian.PutUint64(p[n-8:], end)
	case n >= 4:
		a, b := binary.LittleEndian.Uint32(p)^key, binary.LittleEndian.Uint32(p[n-4:])^bits.RotateLeft32(key, last)
		binary.LittleEndian.PutUint32(p, a)
		binary.LittleEndian.PutUint32(p[n-4:], b)
	default:
		for i := range p {
			p[i] ^= byte(key >> (8 * i))
		}
	}
}

// maskWords masks the whole words at the front of p.
func maskWords(p []byte, key uint64) {
	at := 0
	for ; at <= len(p)-32; at += 32 {
		q := (*[32]byte)(p[at:])
		maskWord(q[0:], key)
		maskWord(q[8:], key)
		maskWord(q[16:], key)
		maskWord(q[24:], key)
	}
	p = p[at:]
	if len(p) >= 8 {
		maskWord(p, key)
	}
	if len(p) >= 16 {
		maskWord(p[8:], key)
	}
	if len(p) >= 24 {
		maskWord(p[16:], key)
	}
}

func maskWord(p []byte, key uint64) {
	binary.LittleEndian.PutUint64(p, binary.LittleEndian.Uint64(p)^key)
}

// maskBlocks masks the whole blocks at the front of p, and returns the rest.
func maskBlocks(p []byte, key uint32) []byte {
	var block [longMask / 2]byte
	binary.LittleEndian.PutUint32(block[:], key)
	for n := 4; n < len(block); n *= 2 {
		copy(block[n:], block[:n])
	}
	for ; len(p) >= len(block); p = p[len(block):] {
		subtle.XORBytes(p, p, block[:])
	}
	return p
}
