package resume

import "bytes"

// An eventParser finds the ends of server-sent events (HTML §9.2.6) in a body that arrives in arbitrary pieces. It
// holds no byte back, so that no event is delayed.
//
// Its fields are exported for the upgrade snapshot, and their names and values are part of it.
type eventParser struct {
	Line    lineState
	Name    [len("data")]byte // the first bytes of the line's field name
	NameLen uint8
	BOM     uint8    // bytes of the byte order mark that have been seen, or len(bom) once the stream has begun
	AfterCR lineKind // the kind of the line that a CR has just ended, in case an LF follows; otherwise noLine
	CRLF    bool     // the last line ended in CR LF

	// HasField and HasData describe the block of lines since the last blank line.
	HasField, HasData bool

	SentID    bool // the client has been sent an event ID made by the gateway
	BackendID bool // the backend has sent an event ID, so the gateway adds no more
	Reader    Reader
}

// A lineState says where in a line the parser is.
type lineState uint8

const (
	atLineStart lineState = iota
	inFieldName
	inFieldValue // in a field's value, or in a comment inside an event
	inKeepAlive  // in a comment between events
)

// A lineKind says how the bytes of a line are handled.
type lineKind uint8

const (
	noLine        lineKind = iota
	eventLine              // part of an event: sent to the client, and stored for replay
	keepAliveLine          // a comment between events: sent to the client, but not stored
	droppedLine            // a blank line that is replaced, or left out
)

// An eventSink receives the output of an [eventParser].
type eventSink interface {
	// writeEvent receives part of a block of lines. last is set if p ends the block.
	writeEvent(p []byte, last bool)
	// writeKeepAlive receives part of a comment between events. first is set if p begins the line.
	writeKeepAlive(p []byte, first bool)
	// endWithID ends the block with an "id" line and a blank line.
	endWithID(eol string)
}

const bom = "\xef\xbb\xbf"

// parse parses the next piece of the body, and writes the result to out.
func (p *eventParser) parse(in []byte, out eventSink) {
	run := 0 // in[:run] is event data that has not been written to out yet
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
			if p.SentID { // drop the BOM: after the gateway's own first event, it would corrupt a field name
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
		case p.addsIDs() && !p.HasField: // drop this blank line, which some clients would take for an empty event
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

// addsIDs reports whether the gateway is responsible for resuming the stream: it has sent an ID, and the backend has
// not. Otherwise comments and blank lines pass unchanged.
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
	case p.BOM > 0: // not a BOM after all, but the start of an unknown field's name
		p.Line, p.HasField = inFieldValue, true
	}
	p.BOM = uint8(len(bom))
	return false
}

// scanField consumes bytes of the current line from the start of in, and returns how many it consumed.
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

// endLine updates the state after c, the CR or LF that ends a line of the given kind.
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
	const span = 256 // search in spans, so that a stream with only CRs does not take quadratic time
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
