package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// First byte of a memberlist user message.
const (
	msgRecord = 1 // an encoded record
	msgWant   = 2 // please send this member's record
	msgTold   = 5 // what [Cluster.Tell] says
)

var errMessage = errors.New("malformed message")

// A message is one decoded user message; the fields of its type are set.
type message struct {
	typ    byte
	record *record // msgRecord
	path   string  // msgRecord: how it came
	from   string  // msgWant, msgTold: the sender's name
	told   []byte  // msgTold
	name   string  // msgWant
	stamp  stamp   // msgWant: what the sender has
}

func appendRecord(dst []byte, r *record) []byte {
	return append(append(dst, msgRecord), r.raw...)
}

func appendWant(dst []byte, from, name string, have stamp) []byte {
	return encode(appendName(appendName(append(dst, msgWant), from), name), have)
}

func appendTold(dst []byte, from string, told []byte) []byte {
	return append(appendName(append(dst, msgTold), from), told...)
}

// parseMessage decodes one user message; what it returns aliases b.
func parseMessage(b []byte) (m message, err error) {
	if len(b) == 0 {
		return m, errMessage
	}
	m.typ, b = b[0], b[1:]
	switch m.typ {
	case msgRecord:
		m.record, err = parseRecord(b)
		return m, err
	case msgWant:
		m.from, b = cutName(b)
		m.name, b = cutName(b)
		b = decode(b, &m.stamp)
	case msgTold:
		m.from, m.told = cutName(b)
		b = m.told
	default:
		b = nil
	}
	if b == nil {
		return m, fmt.Errorf("%w: type %d", errMessage, m.typ)
	}
	return m, nil
}

// appendState wraps a message for memberlist's push/pull, where several travel
// together.
func appendState(dst, msg []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(msg)))
	return append(dst, msg...)
}

// cutState splits the next message of a push/pull from the front of b.
func cutState(b []byte) (msg, rest []byte, ok bool) {
	var n uint32
	rest = decode(b, &n)
	if rest == nil || uint64(n) > uint64(len(rest)) {
		return nil, nil, false
	}
	return rest[:n:n], rest[n:], true
}
