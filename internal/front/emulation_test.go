package front

import (
	"reflect"
	"time"

	"github.com/kzfast/kzfast/internal/kaazing/emulation"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// The tests of the packages streaming and emulation that need HTTP requests are here. These helpers read their state.

const detachTimeout = time.Minute

func emulatedSockets(w *Worker) map[wse.ID]*emulation.WebSocket {
	m := make(map[wse.ID]*emulation.WebSocket)
	for c := range w.All() {
		if s, ok := c.(*emulation.WebSocket); ok {
			m[s.ID] = s
		}
	}
	return m
}

func eventStreams(w *Worker) map[wse.ID]*streaming.EventStream {
	m := make(map[wse.ID]*streaming.EventStream)
	for c := range w.All() {
		if s, ok := c.(*streaming.EventStream); ok {
			m[s.ID] = s
		}
	}
	return m
}

// tableCounts are what an [streaming.Table] holds.
type tableCounts struct {
	sessions, strays        int
	lost, expected, clients int // of the waiting list
	queued, scratch         int // bytes
}

func (n tableCounts) waiting() int { return n.lost + n.expected }

func countsOf(w *Worker) tableCounts {
	t := w.Streams
	return tableCounts{
		sessions: field(w.extension, "sockets", "sockets").Len() + field(t, "streams").Len(), strays: int(field(t, "strays", "n", "v").Int()),
		lost: int(field(t, "waiting", "lost", "len").Int()), expected: int(field(t, "waiting", "expected", "len").Int()),
		clients: field(t, "waiting", "byClient").Len(), queued: int(field(t, "queued").Int()), scratch: field(t, "Text").Cap(),
	}
}

// nextSequence returns the number that is due in the named sequence of s.
func nextSequence(s *emulation.WebSocket, name string) int64 { return field(s, name, "next").Int() }

func field(p any, path ...string) reflect.Value {
	v := reflect.ValueOf(p)
	for _, name := range path {
		v = reflect.Indirect(v).FieldByName(name)
	}
	return v
}
