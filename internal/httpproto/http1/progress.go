package http1

import "bytes"

// A Progress records how much of an incomplete request head has been checked, so that a head that arrives in many
// pieces costs no more than a few passes. The zero value is the start of a head.
type Progress struct {
	checked int32  // number of bytes known to be valid
	line    int32  // offset of the incomplete line; 0 while that is the request line
	fields  uint16 // header fields before that line
	run     uint8  // the class of bytes that can extend that line without a new parse; 0 for none
}

// IsStarted reports whether any part of the head has been checked.
func (p *Progress) IsStarted() bool { return p.checked > 0 }

// extends reports whether the new bytes of b only lengthen the incomplete target, header name or header value.
func (p *Progress) extends(b []byte, lim *Limits) bool {
	added := b[p.checked:]
	switch p.run {
	case valueByte:
		return textEnd(added, 0) == len(added)
	case takenByte: // inside the request target, whose length len(b) bounds
		return len(b) <= lim.MaxTarget && consistsOf(added, takenByte)
	}
	return consistsOf(added, p.run)
}

// advance records that b is a valid prefix of a head, with that many complete header fields. Its request line begins at
// start.
func (p *Progress) advance(b []byte, start, fields int) {
	from := max(int(p.line), start)
	line := from + bytes.LastIndexByte(b[from:], '\n') + 1
	rest := b[line:]
	*p = Progress{checked: int32(len(b)), line: int32(line), fields: uint16(fields)}
	switch {
	case line == start:
		if p.line = 0; bytes.Count(rest, []byte{' '}) == 1 {
			p.run = takenByte
		}
	case len(rest) == 0 || rest[len(rest)-1] == '\r':
	case rest[0] == ' ' || rest[0] == '\t' || bytes.IndexByte(rest, ':') >= 0:
		p.run = valueByte
	default:
		p.run = tokenByte
	}
}

// parseRest resumes parsing the head in b, whose request line begins at start. It parses the head from the beginning
// only once the head is complete. n does not count the bytes before start.
func (r *Request) parseRest(b []byte, start int, p *Progress, lim *Limits) (n int, err *StatusError) {
	if p.line > 0 {
		r.reset()
		r.skipped = int(p.fields)
		if n, err = r.fields.parse(b[p.line:], lim); n == 0 || err != nil {
			return 0, err
		}
	}
	return r.parse(b[start:], lim)
}
