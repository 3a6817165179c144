package streaming

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/sse"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Table holds the emulated WebSockets and the event streams of one loop.
type Table struct {
	*session.Worker
	Loops         int           // the number of event loops; 0 means 1
	MaxWaiting    int           // the maximum number of sessions that wait for their client's next request
	DetachTimeout time.Duration // how long a session waits for its client's next downstream request
	BodyTimeout   time.Duration // how long an upload may be silent
	Logger        *slog.Logger

	sockets map[wse.ID]*WebSocket
	streams map[sse.ID]*EventStream
	expired map[wse.ID]bool // ended sessions whose upstream requests are still accepted; see expire
	strays  *Strays
	queued  int // bytes in the queues of sessions without a response
	waiting waitingList

	// frame and text are scratch space, valid for the duration of one call.
	frame wsproto.Frame
	text  []byte
}

// NewTable returns an empty table. All tables of a gateway share strays.
func NewTable(worker *session.Worker, strays *Strays) *Table {
	w := &Table{
		Worker: worker, MaxWaiting: 8192, strays: strays, sockets: make(map[wse.ID]*WebSocket), streams: make(map[sse.ID]*EventStream),
		expired: make(map[wse.ID]bool), waiting: waitingList{byClient: make(map[netip.Addr]int32)},
	}
	w.Reuse.OnPanic(func() { w.frame, w.text = wsproto.Frame{}, nil })
	w.Reuse.AddScratch(&w.text)
	return w
}

// WebSocket returns the session on the route r that the data URL p refers to, or nil.
func (w *Table) WebSocket(p *wse.Path, r *session.Route) *WebSocket {
	if s := w.sockets[p.ID]; s != nil && s.enc == p.Encoding && s.Route().Name == r.Name {
		return s
	}
	return nil
}

// expire records a session whose close has timed out, although its client may still be reading. For a while, its
// upstream requests are accepted and discarded, because KAAZING's client libraries drop their unread messages when such
// a request fails.
func (w *Table) expire(id wse.ID) {
	if len(w.expired) < w.MaxWaiting {
		w.expired[id] = true
		w.Loop.After(w.DetachTimeout, func() { delete(w.expired, id) })
	}
}

// HasExpired reports whether the upstream requests of a session that has ended are to be discarded.
func (w *Table) HasExpired(id *wse.ID) bool { return w.expired[*id] }

// HasWebSockets reports whether the table holds any emulated WebSocket.
func (w *Table) HasWebSockets() bool { return len(w.sockets) > 0 }

// EventStream returns the open stream of r that has this ID, or nil.
func (w *Table) EventStream(id *sse.ID, r *session.Route) *EventStream {
	if s := w.streams[*id]; s != nil && s.Route().Name == r.Name && s.State == session.StateOpen {
		return s
	}
	return nil
}
