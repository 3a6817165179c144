package wse

import (
	"bytes"
	"encoding/binary"
)

// one decodes the next byte at p[n], and leaves p as it is. got is false when p ended first.
func (d *Decoder) one(p []byte, n int, l Layers) (c byte, next int, got bool, err error) {
	for n < len(p) {
		c, n = p[n], n+1
		if l == 0 {
			return c, n, true, nil
		}
		q, err := d.undo([]byte{c}, l)
		if err != nil {
			return 0, n, false, err
		}
		if len(q) > 0 {
			return q[0], n, true, nil
		}
	}
	return 0, n, false, nil
}

// take decodes up to want bytes of p[n:] in place, to the front of p[n:]. The
// decoded bytes are p[n:end], next is what was consumed.
func (d *Decoder) take(p []byte, n int, want int64, l Layers) (next, end int, err error) {
	end = n
	for want > 0 && n < len(p) {
		q := p[n:] // of which no byte makes more than one
		if int64(len(q)) > want {
			q = q[:want]
		}
		n += len(q)
		if l == 0 {
			return n, n, nil
		}
		if q, err = d.undo(q, l); err != nil {
			return n, end, err
		}
		end += copy(p[end:], q)
		want -= int64(len(q))
	}
	return n, end, nil
}

// throughDelimiter returns the length of p up to and including the first byte that decodes to FF, or all of it.
func (d *Decoder) throughDelimiter(p []byte, l Layers) int {
	if l&LayerUTF8 == 0 {
		if i := bytes.IndexByte(p, 0xFF); i >= 0 {
			return i + 1
		}
		return len(p)
	}
	lead := d.lead
	for i, c := range p {
		if c == 0xBF && lead&3 == 3 {
			return i + 1
		}
		lead = c
	}
	return len(p)
}

// undo passes bytes of the body through the layers, in place. The first half of something at
// their end is remembered.
func (d *Decoder) undo(p []byte, l Layers) ([]byte, error) {
	if l&LayerUTF8 != 0 {
		var err error
		if p, err = d.narrow(p); err != nil {
			return nil, err
		}
	}
	if l&LayerEscape != 0 {
		p = d.unescape(p)
	}
	return p, nil
}

// narrow undoes LayerUTF8: each character is a byte, its code point modulo 256.
func (d *Decoder) narrow(p []byte) ([]byte, error) {
	const high = 0x8080808080808080
	i, out := 0, 0
	if d.lead != 0 && len(p) > 0 {
		if p[0]&0xC0 != 0x80 {
			return nil, errUTF8
		}
		p[0], d.lead, i, out = d.lead<<6|p[0]&0x3F, 0, 1, 1
	}
	for i < len(p) {
		c := p[i]
		switch {
		case c < 0x80:
			p[out] = c
			for i, out = i+1, out+1; len(p)-i >= 8; i, out = i+8, out+8 {
				w := binary.LittleEndian.Uint64(p[i:])
				if w&high != 0 {
					break
				}
				binary.LittleEndian.PutUint64(p[out:], w)
			}
		case c < 0xC2 || c > 0xDF || i+1 < len(p) && p[i+1]&0xC0 != 0x80:
			return nil, errUTF8
		case i+1 == len(p):
			d.lead = c
			return p[:out], nil
		default:
			p[out] = c<<6 | p[i+1]&0x3F
			i, out = i+2, out+1
		}
	}
	return p[:out], nil
}

// unescape undoes LayerEscape.
func (d *Decoder) unescape(p []byte) []byte {
	out := p[:0]
	for len(p) > 0 {
		if d.escape {
			d.escape = false
			out, p = append(out, unescaped(p[0])), p[1:]
			continue
		}
		i := bytes.IndexByte(p, 0x7F)
		if i < 0 {
			return append(out, p...)
		}
		out, p, d.escape = append(out, p[:i]...), p[i+1:], true
	}
	return out
}

func unescaped(c byte) byte {
	switch c {
	case '0':
		return 0
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	}
	return c
}
