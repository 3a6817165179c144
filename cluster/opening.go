package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// memberlist makes room for as much as a stream announces and unpacks what is
// compressed: a few bytes of a stranger could cost 112 MB. So the front of each
// stream is read before memberlist sees it:
//
//	244, length, label   on streams that were dialled to us
//	kind                 1 byte
//	kind encrypted       4 bytes length
//	kind state           map of Join, Nodes and UserStateLen
//	kind message         map of UserMsgLen
//
// Members never compress. What is encrypted is unpacked only after memberlist
// has found it to be a member's.
const (
	kindPing       = 0
	kindIndirect   = 1
	kindAck        = 2
	kindState      = 6
	kindCompound   = 7
	kindMessage    = 8
	kindCompressed = 9
	kindEncrypted  = 10
	kindNack       = 11
	kindChecksum   = 12
	kindError      = 13
	kindLabel      = 244

	maxOpening = 512     // bytes until the length is known
	nodeBytes  = 1 << 10 // most that one member takes in a state
	smallBytes = 64 << 10
)

// errUnlike begins every refusal; gossipLog looks for it.
var errUnlike = errors.New("unlike a member's")

// errShort says that more bytes are needed.
var errShort = errors.New("incomplete")

// announced reads the front of a stream and gives how long the stream may be
// in all.
func announced(b []byte) (total int, err error) {
	at := 0
	if len(b) > 1 && b[0] == kindLabel {
		at = 2 + int(b[1])
	}
	if len(b) < 2 || len(b) <= at {
		return 0, errShort
	}
	kind, rest := b[at], b[at+1:]
	at++
	switch kind {
	case kindCompressed:
		return 0, fmt.Errorf("%w: compressed stream", errUnlike)
	case kindEncrypted:
		if len(rest) < 4 {
			return 0, errShort
		}
		return within(at+4, uint64(binary.BigEndian.Uint32(rest)))
	case kindState:
		v, n, err := cutNumbers(rest, "Join", "Nodes", "UserStateLen")
		if err != nil {
			return 0, err
		}
		if v[1] > maxSlots+1 {
			return 0, fmt.Errorf("%w: %d members in a state", errUnlike, v[1])
		}
		return within(at+n+int(v[1])*nodeBytes, v[2])
	case kindMessage:
		v, n, err := cutNumbers(rest, "UserMsgLen")
		if err != nil {
			return 0, err
		}
		return within(at+n, v[0])
	}
	return smallBytes, nil
}

func within(front int, size uint64) (int, error) {
	if size > maxStreamBytes {
		return 0, fmt.Errorf("%w: stream of %d bytes, limit %d", errUnlike, size, maxStreamBytes)
	}
	return front + int(size), nil
}

// cutNumbers reads a msgpack map with exactly these keys, in this order, and
// numbers or booleans as values. It gives the map's length in bytes.
func cutNumbers(b []byte, keys ...string) (values []uint64, n int, err error) {
	if len(b) == 0 {
		return nil, 0, errShort
	}
	if b[0] != 0x80|byte(len(keys)) {
		return nil, 0, fmt.Errorf("%w: header", errUnlike)
	}
	n = 1
	for _, key := range keys {
		if len(b) < n+1+len(key)+1 {
			return nil, 0, errShort
		}
		if b[n] != 0xa0|byte(len(key)) || string(b[n+1:n+1+len(key)]) != key {
			return nil, 0, fmt.Errorf("%w: header", errUnlike)
		}
		n += 1 + len(key)
		v, size, err := cutNumber(b[n:])
		if err != nil {
			return nil, 0, err
		}
		values = append(values, v)
		n += size
	}
	return values, n, nil
}

// cutNumber reads a msgpack boolean or a number that is not negative.
func cutNumber(b []byte) (v uint64, n int, err error) {
	switch t := b[0]; {
	case t < 0x80:
		return uint64(t), 1, nil
	case t == 0xc2 || t == 0xc3:
		return uint64(t & 1), 1, nil
	case t >= 0xcc && t <= 0xd3: // 1, 2, 4 and 8 bytes, first without a sign, then with one
		n = 1 << (t & 3)
	default:
		return 0, 0, fmt.Errorf("%w: number", errUnlike)
	}
	if len(b) < 1+n {
		return 0, 0, errShort
	}
	for _, c := range b[1 : 1+n] {
		v = v<<8 | uint64(c)
	}
	if b[0] >= 0xd0 && b[1] >= 0x80 {
		return 0, 0, fmt.Errorf("%w: negative number", errUnlike)
	}
	return v, 1 + n, nil
}

// packed reports whether a packet in clear holds something compressed, or nests
// deeper than members do.
func packed(b []byte) (found bool) {
	_, b = cutLabel(b)
	whole := eachMessage(b, func(m []byte) { found = found || m[0] == kindCompressed || m[0] == kindCompound })
	return found || !whole
}

// cutLabel splits a packet behind its label.
func cutLabel(b []byte) (label, rest []byte) {
	if len(b) < 2 || b[0] != kindLabel {
		return nil, b
	}
	n := min(len(b), 2+int(b[1]))
	return b[:n], b[n:]
}

// eachMessage calls fn for each message of a packet without a label, and reports whether it is whole.
func eachMessage(b []byte, fn func(m []byte)) bool {
	if len(b) >= 5 && b[0] == kindChecksum {
		b = b[5:]
	}
	if len(b) < 2 || b[0] != kindCompound {
		if len(b) > 0 {
			fn(b)
		}
		return true
	}
	n := int(b[1])
	if len(b) < 2+2*n {
		return false
	}
	lengths, parts := b[2:2+2*n], b[2+2*n:]
	for i := range n {
		size := int(binary.BigEndian.Uint16(lengths[2*i:]))
		if size > len(parts) {
			return false
		}
		if size > 0 {
			fn(parts[:size])
		}
		parts = parts[size:]
	}
	return true
}
