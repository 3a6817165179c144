package broadcast

import (
	"encoding/base64"
	"encoding/binary"
)

// Append appends the text form of id, as used in event streams: 26 characters or a few more.
func (id *Cursor) Append(dst []byte) []byte {
	var b [48]byte
	s := append(b[:0], byte(id.Window>>56), byte(id.Window>>48), byte(id.Window>>40), byte(id.Window>>32), byte(id.Window>>24),
		byte(id.At>>32), byte(id.At>>24), byte(id.At>>16), byte(id.At>>8), byte(id.At))
	s = binary.BigEndian.AppendUint64(s, id.Check)
	s = binary.AppendUvarint(s, uint64(id.Before))
	if id.Since > 0 {
		s = binary.AppendUvarint(s, uint64(id.Since))
	}
	return base64.RawURLEncoding.AppendEncode(dst, s)
}

// ParseCursor is the inverse of Append. The text holds 40 bits of the time, 34 years; now supplies the higher bits.
func ParseCursor(text []byte, now int64) (id Cursor, ok bool) {
	var buf [48]byte
	if len(text) > 40 {
		return id, false
	}
	n, err := base64.RawURLEncoding.Strict().Decode(buf[:], text)
	b := buf[:n]
	if err != nil || n < 19 {
		return id, false
	}
	for _, c := range b[:5] {
		id.Window = id.Window<<8 | uint64(c)
	}
	id.Window <<= 24
	for _, c := range b[5:10] {
		id.At = id.At<<8 | int64(c)
	}
	id.At |= now &^ (1<<40 - 1)
	id.Check = binary.BigEndian.Uint64(b[10:18])
	b = b[18:]
	for _, field := range []*uint32{&id.Before, &id.Since} {
		if len(b) == 0 {
			continue
		}
		v, n := binary.Uvarint(b)
		if n <= 0 || v >= 1<<31 {
			return Cursor{}, false
		}
		*field, b = uint32(v), b[n:]
	}
	return id, len(b) == 0
}
