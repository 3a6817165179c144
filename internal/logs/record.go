package logs

import (
	"io"
	"math"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/util/buffers"
)

// An AccessLog writes one line per record, as slog's text or JSON handler would, but with all control characters
// escaped. It bypasses slog because event loops log every request, and slog would take a sixth of the CPU time of a
// proxied request. An AccessLog is safe for any goroutine.
type AccessLog struct {
	out  io.Writer
	json bool
}

// NewAccessLog returns an access log that passes each line to out in one call, on the goroutine that ends the record.
func NewAccessLog(out io.Writer, json bool) *AccessLog { return &AccessLog{out: out, json: json} }

// A Record is a line of an access log under construction. Its methods add a field each, whose key must need no
// escaping.
type Record struct {
	log  *AccessLog
	line *buffers.Buffer
}

// usualLineBytes is the initial capacity of a line, enough for a request with a long path and user agent.
const usualLineBytes = 1 << 10

// Begin starts a record with the fields ts and msg. [Record.End] must follow.
func (a *AccessLog) Begin(at time.Time, message string) Record {
	r := Record{a, buffers.Get(usualLineBytes)}
	if a.json {
		r.line.B = append(appendStamp(append(r.line.B, `{"ts":"`...), at), '"')
	} else {
		r.line.B = appendStamp(append(r.line.B, "ts="...), at)
	}
	r.String("msg", message)
	return r
}

// String adds a string field, escaped as needed.
func (r Record) String(key, value string) { r.Bytes(key, []byte(value)) }

// Bytes is like String for a byte slice.
func (r Record) Bytes(key string, value []byte) {
	if r.log.json {
		r.line.B = appendJSONString(r.withKey(key), value)
	} else {
		r.line.B = appendTextString(r.withKey(key), value)
	}
}

// Int adds a signed number.
func (r Record) Int(key string, value int) {
	r.line.B = strconv.AppendInt(r.withKey(key), int64(value), 10)
}

// Uint adds an unsigned number.
func (r Record) Uint(key string, value uint64) {
	r.line.B = strconv.AppendUint(r.withKey(key), value, 10)
}

// Seconds adds a duration as a number of seconds.
func (r Record) Seconds(key string, d time.Duration) {
	b, seconds := r.withKey(key), d.Seconds()
	switch {
	case !r.log.json:
		b = strconv.AppendFloat(b, seconds, 'g', -1, 64)
	case d == 0 || math.Abs(seconds) >= 1e-6:
		b = strconv.AppendFloat(b, seconds, 'f', -1, 64)
	default: // encoding/json writes 5e-7 where strconv has 5e-07
		b = strconv.AppendFloat(b, seconds, 'e', -1, 64)
		b = append(b[:len(b)-2], b[len(b)-1])
	}
	r.line.B = b
}

// End writes the line. The record is invalid afterwards.
func (r Record) End() {
	_, _ = r.log.out.Write(r.finish())
	buffers.Put(r.line)
}

func (r Record) finish() []byte {
	if r.log.json {
		return append(r.line.B, '}', '\n')
	}
	return append(r.line.B, '\n')
}

// withKey returns the line with the key of a new field appended, ready for the value.
func (r Record) withKey(key string) []byte {
	if r.log.json {
		return append(append(append(r.line.B, ',', '"'), key...), '"', ':')
	}
	return append(append(append(r.line.B, ' '), key...), '=')
}

// appendStamp appends t in the layout [stamp]. Package time has a fast path only for RFC 3339 in whole seconds.
func appendStamp(dst []byte, t time.Time) []byte {
	dst = t.UTC().AppendFormat(dst, time.RFC3339)
	ms := t.Nanosecond() / int(time.Millisecond)
	return append(dst[:len(dst)-len("Z")], '.', '0'+byte(ms/100), '0'+byte(ms/10%10), '0'+byte(ms%10), 'Z')
}
