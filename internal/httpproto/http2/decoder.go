package http2

import "encoding/binary"

var (
	errTruncated error = Error{CompressionError, "truncated header block"}
	errInteger   error = Error{CompressionError, "invalid integer in a header block"}
	errIndex     error = Error{CompressionError, "invalid index into the header table"}
	errHuffman   error = Error{CompressionError, "invalid Huffman code"}
	errTableSize error = Error{CompressionError, "invalid update of the header table size"}
	errExpansion error = Error{EnhanceYourCalm, "a header block repeats long names far beyond the size limit of a request"}
)

// The leading bits of HPACK's field representations (RFC 7541 §6) and of a Huffman-encoded string (§5.2).
const (
	withIndexing   = 0x40
	sizeUpdate     = 0x20
	huffmanEncoded = 0x80
)

// A Decoder reads the header blocks of one connection (RFC 7541). The zero value is ready to use.
type Decoder struct{ table dynamicTable }

// maxExpansion is the number of bytes, for each byte of a header block, by which its decoded literals may exceed the
// request's size limit. Huffman coding expands by at most 1.6. But two bytes can also refer to a 4 kB name, which must
// be copied into the table even if the request is refused.
const maxExpansion = 4

// Decode adds the fields of a complete header block to r. Any error is a connection error.
func (d *Decoder) Decode(r *Request, block []byte) error {
	allowed := r.limit + maxExpansion*len(block)
	block, err := d.readSizeUpdates(block)
	for err == nil && len(block) > 0 {
		// Fast path: after the first request, most fields are one-byte indexes.
		if f, found := d.table.at(int(block[0]) - indexed); found && block[0] != 0xFF {
			block = block[1:]
			r.add(f)
			continue
		}
		var f field
		isLiteral := block[0]&indexed == 0
		if f, block, err = d.readField(block, &r.scratch); err != nil {
			break
		}
		if isLiteral {
			if r.literals += len(f.line); r.literals > allowed {
				return errExpansion
			}
		}
		r.add(f)
	}
	return err
}

func (d *Decoder) readSizeUpdates(p []byte) ([]byte, error) {
	for len(p) > 0 && p[0]&(indexed|withIndexing|sizeUpdate) == sizeUpdate {
		size, rest, err := readInteger(p, 5)
		if err != nil || size > maxTableSize {
			return nil, errTableSize
		}
		d.table.setLimit(size)
		p = rest
	}
	return p, nil
}

// readField decodes the first field of p. The field is valid until the next call.
func (d *Decoder) readField(p []byte, scratch *[]byte) (f field, rest []byte, err error) {
	first, indexBits := p[0], 4
	switch {
	case first&indexed != 0:
		indexBits = 7
	case first&withIndexing != 0:
		indexBits = 6
	case first&sizeUpdate != 0:
		return f, nil, errTableSize
	}
	index, p, err := readInteger(p, indexBits)
	if err != nil {
		return f, nil, err
	}
	f, found := d.table.at(index)
	switch line := (*scratch)[:0]; {
	case found && first&indexed != 0:
		return f, p, nil
	case found:
		f.line = append(line, f.line[:f.nameLen+2]...)
	case index != 0 || first&indexed != 0:
		return f, nil, errIndex
	default:
		if line, p, err = appendString(line, p); err != nil {
			return f, nil, err
		}
		f = newField(line)
	}
	if f.line, p, err = appendString(f.line, p); err != nil {
		return f, nil, err
	}
	f.end()
	*scratch = f.line
	if first&withIndexing != 0 {
		d.table.add(f)
	}
	return f, p, nil
}

// readInteger reads an integer that begins in the low bits of p[0] (RFC 7541 §5.1).
func readInteger(p []byte, bits int) (n int, rest []byte, err error) {
	mask := 1<<bits - 1
	if n = int(p[0]) & mask; n < mask {
		return n, p[1:], nil
	}
	more, length := binary.Uvarint(p[1:])
	if length <= 0 || length == binary.MaxVarintLen64 || more > 1<<30 {
		return 0, nil, errInteger
	}
	return n + int(more), p[1+length:], nil
}

// appendString appends the string at the front of p (RFC 7541 §5.2).
func appendString(dst, p []byte) (text, rest []byte, err error) {
	if len(p) == 0 {
		return nil, nil, errTruncated
	}
	length, rest, err := readInteger(p, 7)
	switch {
	case err != nil:
		return nil, nil, err
	case length > len(rest):
		return nil, nil, errTruncated
	case p[0]&huffmanEncoded == 0:
		return append(dst, rest[:length]...), rest[length:], nil
	}
	text, ok := huffman().appendDecoded(dst, rest[:length])
	if !ok {
		return nil, nil, errHuffman
	}
	return text, rest[length:], nil
}
