//go:build linux

package backends

import (
	"bytes"
	"fmt"
	"strconv"
)

// A marker names one attempt of one client. Every path, header and body of that attempt consists of it.
type marker struct {
	*client
	attempt int
}

// markerBytes is the length of a marker's text.
const markerBytes = len("m00000a0")

func (m marker) String() string { return fmt.Sprintf("m%05da%d", m.id, m.attempt) }

// parseMarker returns the marker with that text, if one of the clients has it.
func parseMarker(text string, clients []*client) (marker, bool) {
	if len(text) != markerBytes {
		return marker{}, false
	}
	id, err := strconv.ParseUint(text[1:markerBytes-2], 10, 31)
	attempt := int(text[markerBytes-1] - '0')
	if err != nil || int(id) >= len(clients) || attempt >= maxAttempts {
		return marker{}, false
	}
	m := marker{clients[id], attempt}
	return m, m.String() == text
}

func (m marker) padding() string  { return string(m.fill("-", m.paddingBytes)) }
func (m marker) request() []byte  { return m.fill(">", m.requestBytes) }
func (m marker) response() []byte { return m.fill("<", m.responseBytes) }

func (m marker) fill(separator string, size int) []byte {
	unit := []byte(m.String() + separator)
	return bytes.Repeat(unit, size/len(unit)+1)[:size]
}

// checkBytes reports a finding unless got is want. If the connection has failed, a prefix will do.
func (r *trial) checkBytes(m marker, what string, got, want []byte, err error) {
	switch {
	case !bytes.HasPrefix(want, got):
		at := 0
		for at < len(want) && got[at] == want[at] {
			at++
		}
		r.w.Failf("foreign-bytes", "%s of %v has %.40q at offset %d", what, m, got[at:], at)
	case err == nil && len(got) < len(want):
		r.w.Failf("truncated", "%s of %v seems complete with %d of %d bytes", what, m, len(got), len(want))
	}
}
