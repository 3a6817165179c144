package streaming

import (
	"bytes"
	"net/netip"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/wsproto/sse"
)

func init() { columns.Register("events", new(EventsSnapshot)) }

// An EventsSnapshot is the snapshot of an [EventStream] for a binary upgrade.
type EventsSnapshot struct {
	Outlet   KeptOutlet
	ID       sse.ID
	Remote   netip.AddrPort
	Source   bool
	Once     bool
	Block    bool
	Partial  any    // an incomplete message
	Cut      []byte // an incomplete UTF-8 character
	Receiver any
}

// Snapshot implements [session.Session].
func (s *EventStream) Snapshot(p session.Passage) (any, bool) {
	k := &EventsSnapshot{ID: s.ID, Remote: s.remote, Source: s.source, Once: s.once, Block: s.block, Partial: s.Partial.Keep(), Cut: bytes.Clone(s.cut.Bytes())}
	var ok bool
	if k.Receiver, ok = s.Receiver.Snapshot(p); !ok {
		return nil, false
	}
	k.Outlet, ok = s.SnapshotOutput(s.Conn, p)
	return k, ok
}

// Busy reports whether a message is incomplete; see [session.Snapshot].Busy.
func (k *EventsSnapshot) Busy() bool { return k.Partial != nil }

// Restore recreates the stream on the route r.
func (k *EventsSnapshot) Restore(w *Table, about *session.Snapshot, r *session.Route, p session.Passage) {
	s := &EventStream{Core: w.NewCore(k.ID, k.Remote, eventsBound), source: k.Source, once: k.Once, block: k.Block}
	s.Partial.Continue(k.Partial)
	s.cut.Keep(k.Cut)
	w.streams[s.ID] = s
	s.Restore(s, &k.Outlet, about, r, p, nil)
	s.Receiver = r.Resume(s, k.Receiver, p)
}
