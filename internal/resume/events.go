package resume

import "bytes"

// An eventParser finds the ends of server-sent events (HTML §9.2.6) in a body that arrives in arbitrary pieces. It
// holds no byte back, so that no event is delayed.
//
// Its fields are exported for the upgrade snapshot, and their names and values are part of it.
type eventParser struct {
	Line    lineState
	Name    [len("data")]byte // the beginning of the line
	NameLen uint8
	BOM     uint8    // bytes of the byte order mark that have been seen, or len(bom) once the stream has begun
	AfterCR lineKind // of the line that a CR has just ended, whose LF may follow; noLine otherwise
	CRLF    bool     // the last line ended in both

	// Of the block of lines since the last blank one.
	HasField, HasData bool

	SentID    bool // the client has been sent an ID of ours
	BackendID bool // the backend has sent an ID, and gets none of ours from then on
	Reader    Reader
}

// A lineState says where in a line the parser is.
type lineState uint8

const (
	atLineStart lineState = iota
	inFieldName
	inFieldValue // or in a comment inside an event
	inKeepAlive  // a comment between events
)

// A lineKind says what becomes of the bytes of a line.
type lineKind uint8

const (
	noLine        lineKind = iota
	eventLine              // sent, and kept for a return
	keepAliveLine          // only sent
	droppedLine            // a blank line that is replaced, or left out
)

// An eventSink gets the output of an [eventParser].
type eventSink interface {
	// writeEvent gets a part of a block; last says that it ends the block.
	writeEvent(p []byte, last bool)
	// writeKeepAlive gets a part of a comment between events; first says that it begins the line.
	writeKeepAlive(p []byte, first bool)
	// endWithID ends the block with a line that has its ID, and a blank line.
	endWithID(eol string)
}

const bom = "\xef\xbb\xbf"

// parse passes in on to out.
func (p *eventParser) parse(in []byte, out eventSink) {
	run := 0 // in[:run] belongs to the block, and has not been passed on
	flush := func(last bool) {
		if run > 0 {
			out.writeEvent(in[:run], last)
			in, run = in[run:], 0
		}
	}
	for run < len(in) {
		c := in[run]
		ended := p.AfterCR
		p.AfterCR = noLine
		switch {
		case ended != noLine && c == '\n':
			if p.CRLF = true; ended == eventLine {
				run++
				continue
			}
			if flush(false); ended == keepAliveLine {
				out.writeKeepAlive(in[:1], false)
			}
			in = in[1:]
		case p.skipsBOM(c):
			if p.SentID { // behind a priming event, it would be a part of a field's name
				in = in[1:]
			} else {
				run++
			}
		case p.Line == inKeepAlive, p.Line == atLineStart && c == ':' && p.addsIDs() && !p.HasField:
			flush(false)
			n, first := lineEnd(in), p.Line == atLineStart
			if p.Line = inKeepAlive; n < len(in) {
				p.endLine(in[n], keepAliveLine)
				n++
			}
			out.writeKeepAlive(in[:n], first)
			in = in[n:]
		case c != '\r' && c != '\n':
			run += p.scanField(in[run:])
		case p.Line != atLineStart:
			p.endName()
			p.endLine(c, eventLine)
			run++
		case p.HasData && !p.BackendID:
			flush(false)
			out.endWithID(p.eol())
			p.SentID, in = true, in[1:]
			p.endBlock(c, droppedLine)
		case p.addsIDs() && !p.HasField: // some clients take an empty block behind an ID for an event without data
			flush(false)
			in = in[1:]
			p.endBlock(c, droppedLine)
		default:
			run++
			flush(true)
			p.endBlock(c, eventLine)
		}
	}
	flush(false)
}

// addsIDs reports whether the stream is ours to resume. Until then, and afterwards, it passes unchanged.
func (p *eventParser) addsIDs() bool { return p.SentID && !p.BackendID }

func (p *eventParser) eol() string {
	if p.CRLF {
		return "\r\n"
	}
	return "\n"
}

// skipsBOM reports whether c is a part of the byte order mark that a stream may begin with.
func (p *eventParser) skipsBOM(c byte) bool {
	switch {
	case int(p.BOM) == len(bom):
		return false
	case c == bom[p.BOM]:
		p.BOM++
		return true
	case p.BOM > 0: // it was the name of an unknown field
		p.Line, p.HasField = inFieldValue, true
	}
	p.BOM = uint8(len(bom))
	return false
}

// scanField takes bytes from the front of in, which is inside a line or begins one, and returns their number.
func (p *eventParser) scanField(in []byte) int {
	switch c := in[0]; {
	case p.Line == inFieldValue:
		return lineEnd(in)
	case c == ':':
		p.endName()
	case int(p.NameLen) == len(p.Name):
		p.Line = inFieldValue
	default:
		p.Name[p.NameLen] = c
		p.NameLen++
		p.Line, p.HasField = inFieldName, true
	}
	return 1
}

func (p *eventParser) endName() {
	if p.Line == inFieldName {
		name := p.Name[:p.NameLen]
		p.HasData = p.HasData || string(name) == "data"
		p.BackendID = p.BackendID || string(name) == "id"
	}
	p.Line = inFieldValue
}

// endLine follows the CR or LF that ends a line of that kind.
func (p *eventParser) endLine(c byte, kind lineKind) {
	p.Line, p.NameLen, p.CRLF = atLineStart, 0, false
	if c == '\r' {
		p.AfterCR = kind
	}
}

func (p *eventParser) endBlock(c byte, kind lineKind) {
	p.HasField, p.HasData = false, false
	p.endLine(c, kind)
}

// lineEnd returns the index of the first CR or LF, or len(in).
func lineEnd(in []byte) int {
	const span = 256 // or each line of a stream that has only one of the two would search all the rest for the other
	for at := 0; at < len(in); at += span {
		part := in[at:min(at+span, len(in))]
		lf := bytes.IndexByte(part, '\n')
		if lf >= 0 {
			part = part[:lf]
		}
		if cr := bytes.IndexByte(part, '\r'); cr >= 0 {
			return at + cr
		}
		if lf >= 0 {
			return at + lf
		}
	}
	return len(in)
}
