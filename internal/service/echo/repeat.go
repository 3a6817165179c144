package echo

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A repeater sends each message back more than once. It has to wait for the
// end of a message that comes in pieces, which the accept option for the
// largest message bounds. It belongs to one conversation.
type repeater struct {
	session.Terminal
	times   int
	message session.Assembler
}

// Snapshot implements [session.Session].
func (r *repeater) Snapshot(session.Passage) (any, bool) { return r.message.Keep(), true }

// Frame implements [session.Receiver].
func (r *repeater) Frame(ch session.Channel, f *wsproto.Frame) {
	payload, op, ok := r.message.Add(f)
	if !ok {
		return
	}
	m := wsproto.Frame{Op: op, Fin: true, Len: int64(len(payload)), Data: payload}
	for range r.times {
		ch.SendFrame(&m)
	}
	r.message.Release()
	if ch.Congested() {
		ch.Pause()
	}
}

// Drained implements [session.Receiver].
func (r *repeater) Drained(ch session.Channel) { ch.Resume() }

// Closed implements [session.Receiver].
func (r *repeater) Closed(session.Channel, wsproto.Code, []byte) { r.message.Release() }
