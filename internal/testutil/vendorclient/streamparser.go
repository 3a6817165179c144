package vendorclient

import (
	"bytes"
	"fmt"
	"strconv"
)

// maxEvent bounds the fields of one event in bytes.
const maxEvent = 1 << 20

// A streamEvent is one event as it stands in the stream. Its slices are valid
// until the next call of next.
type streamEvent struct {
	name      []byte // empty for the default type
	data      []byte // lines joined with LF
	location  []byte // vendor field: URL to reconnect to
	reconnect bool   // vendor field: reconnect now
}

// A streamParser reads an event stream in arbitrary pieces (protocol.md §7), by
// the rules of WHATWG HTML §9.2.6 plus the vendor's location and reconnect. It
// understands a byte order mark, LF, CR and CRLF, comments, id and retry. The
// zero value is ready.
type streamParser struct {
	lastEventID []byte // what a reconnect sends as Last-Event-ID
	retryMillis int64  // the delay that the server asked for, 0 when it has not

	line    []byte // unfinished line
	event   streamEvent
	hasData bool
	id      []byte
	hasID   bool
	cr      bool // the last byte was a CR
	begun   bool // the first line is over
	yielded bool
}

var bom = []byte("\xEF\xBB\xBF")

// next reads from the front of p up to the end of one event. n bytes were
// consumed; ok: e is set, call again with p[n:]; !ok: all of p was consumed. An
// event that the stream's end cuts is discarded, as browsers do. An error means
// that an event is too large.
func (r *streamParser) next(p []byte, e *streamEvent) (n int, ok bool, err error) {
	if r.yielded {
		r.yielded, r.hasData = false, false
		r.event = streamEvent{name: r.event.name[:0], data: r.event.data[:0], location: r.event.location[:0]}
	}
	for n < len(p) {
		if r.cr && p[n] == '\n' {
			r.cr = false
			n++
			continue
		}
		r.cr = false
		i := bytes.IndexAny(p[n:], "\r\n")
		if i < 0 {
			r.line = append(r.line, p[n:]...)
			return len(p), false, r.check()
		}
		r.line = append(r.line, p[n:n+i]...)
		r.cr = p[n+i] == '\r'
		n += i + 1
		if err := r.check(); err != nil {
			return n, false, err
		}
		if r.endLine() {
			*e, r.yielded = r.event, true
			return n, true, nil
		}
	}
	return n, false, nil
}

func (r *streamParser) check() error {
	if n := len(r.line) + len(r.event.data) + len(r.event.name) + len(r.event.location); n > maxEvent {
		return fmt.Errorf("event of more than %d bytes", maxEvent)
	}
	return nil
}

// endLine interprets the finished line and reports whether it ends an event
// worth yielding.
func (r *streamParser) endLine() bool {
	l := r.line
	r.line = r.line[:0]
	if !r.begun {
		r.begun = true
		l = bytes.TrimPrefix(l, bom)
	}
	if len(l) > 0 {
		r.field(l)
		return false
	}
	if r.hasID {
		r.lastEventID, r.hasID = append(r.lastEventID[:0], r.id...), false
	}
	if r.hasData {
		r.event.data = r.event.data[:len(r.event.data)-1]
	} else if len(r.event.location) == 0 && !r.event.reconnect {
		r.event.name = r.event.name[:0]
		return false
	}
	return true
}

func (r *streamParser) field(l []byte) {
	name, value, colon := bytes.Cut(l, []byte{':'})
	if colon && len(value) > 0 && value[0] == ' ' {
		value = value[1:]
	}
	switch string(name) {
	case "event":
		r.event.name = append(r.event.name[:0], value...)
	case "data":
		r.hasData = true
		r.event.data = append(append(r.event.data, value...), '\n')
	case "id":
		if bytes.IndexByte(value, 0) < 0 {
			r.id, r.hasID = append(r.id[:0], value...), true
		}
	case "retry":
		if n, err := strconv.ParseUint(string(value), 10, 50); err == nil {
			r.retryMillis = int64(n)
		}
	case "location":
		r.event.location = append(r.event.location[:0], value...)
	case "reconnect":
		r.event.reconnect = true
	}
}
