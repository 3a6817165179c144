package streaming

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// A Table holds the event streams of one loop, and what they share with other sessions that embed a [Core].
type Table struct {
	*session.Worker
	Loops         int           // the number of event loops; 0 means 1
	MaxWaiting    int           // the maximum number of sessions that wait for their client's next request
	DetachTimeout time.Duration // how long a session waits for its client's next downstream request
	Logger        *slog.Logger

	streams map[sse.ID]*EventStream
	strays  *Strays
	queued  int // bytes in the queues of sessions without a response
	waiting waitingList

	Text []byte // Text is scratch space, valid for the duration of one call.
}

// NewTable returns an empty table. All tables of a gateway share strays.
func NewTable(worker *session.Worker, strays *Strays) *Table {
	w := &Table{
		Worker: worker, MaxWaiting: 8192, strays: strays, streams: make(map[sse.ID]*EventStream),
		waiting: waitingList{byClient: make(map[netip.Addr]int32)},
	}
	w.Reuse.OnPanic(func() { w.Text = nil })
	w.Reuse.AddScratch(&w.Text)
	return w
}

// EventStream returns the open stream of r that has this ID, or nil.
func (w *Table) EventStream(id *sse.ID, r *session.Route) *EventStream {
	if s := w.streams[*id]; s != nil && s.Route().Name == r.Name && s.State == session.StateOpen {
		return s
	}
	return nil
}
