package front

import (
	"bytes"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
)

func init() { columns.Register("events", new(KeptEvents)) }

// A KeptEvents is an [eventStream] on its way into the new process.
type KeptEvents struct {
	Outlet   KeptOutlet
	ID       sse.ID
	Remote   netip.AddrPort
	Source   bool
	Once     bool
	Block    bool
	Partial  any    // of a message
	Cut      []byte // of a character
	Receiver any
}

// Keep implements [session.Keeper].
func (s *eventStream) Keep(p session.Passage) (any, bool) {
	k := &KeptEvents{ID: s.id, Remote: s.remote, Source: s.source, Once: s.once, Block: s.block, Partial: s.out.Keep(), Cut: bytes.Clone(s.cut.Bytes())}
	var ok bool
	if k.Receiver, ok = session.KeepReceiver(s.recv, p); !ok {
		return nil, false
	}
	k.Outlet, ok = s.outlet.keep(p)
	return k, ok
}

// Busy is for [session.Kept].Busy.
func (k *KeptEvents) Busy() bool { return k.Partial != nil }

func (k *KeptEvents) goOn(w *Worker, about *session.Kept, r *Route, p Passage) {
	s := &eventStream{outlet: outlet{w: w, bound: eventsBound}, recv: session.Discard{}, id: k.ID, remote: k.Remote, source: k.Source, once: k.Once, block: k.Block}
	s.out.Continue(k.Partial)
	s.cut.Keep(k.Cut)
	w.streams[s.id] = s
	w.stray(&s.id)
	w.Continue(s, about, &r.Route)
	s.tally = s.Tally
	k.Outlet.goOn(&s.outlet, s, s, r, p)
	s.recv = r.Resume(s, k.Receiver, p)
}
