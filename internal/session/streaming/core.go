package streaming

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Core is the state that every session of a [Table] embeds.
type Core struct {
	session.Entry
	output
	ID       wse.ID // the session ID, which appears in the session's URLs
	Receiver session.Receiver
	Partial  session.Assembler // an incomplete message for the client
	remote   netip.AddrPort    // the client address of the session's first request
}

// An Owner is a session that embeds a [Core].
type Owner interface {
	session.Channel
	session.Handler
}

// NewCore returns the state of a session that may queue bound bytes while it has no response.
func (w *Table) NewCore(id wse.ID, remote netip.AddrPort, bound int32) Core {
	return Core{output: output{w: w, Bound: bound}, ID: id, Receiver: session.Discard{}, remote: remote}
}

// Begin adds ch, the session that embeds s, to the worker's sessions on the route r.
func (s *Core) Begin(ch Owner, r *session.Route, by session.Carrier) {
	s.w.Add(ch, r, by)
	s.counters = s.Tally
}

// RemoteAddr implements [session.Channel], as the following methods do.
func (s *Core) RemoteAddr() netip.AddrPort { return s.remote }
func (s *Core) Served() any                { return s.Receiver.Pair() }
func (s *Core) IsWaiting() bool            { return s.Receiver.IsWaiting() }
func (s *Core) SendSignal([]byte) bool     { return false }
func (s *Core) Detach(wsproto.Code) bool   { return false }
func (s *Core) Link() session.Channel      { return nil }

// Data implements [session.Handler]. It discards anything that a client sends after its request.
func (s *Core) Data([]byte) {}

// Assemble buffers the frame f, and returns the whole message once f completes it. ch is the session that embeds s, and
// is aborted if an incomplete message exceeds limit bytes.
func (s *Core) Assemble(ch session.Channel, f *wsproto.Frame, limit int) (payload []byte, op wsproto.Opcode, ok bool) {
	if f.Op.Control() {
		return nil, 0, false
	}
	if s.State != session.StateOpen {
		s.MarkIncomplete()
		return nil, 0, false
	}
	payload, op, ok = s.Partial.Add(f)
	if ok {
		s.Sent(&wsproto.Frame{Op: op, Len: int64(len(payload)), Data: payload})
	} else if s.Partial.Len() > limit {
		s.Ends(session.ByLimit)
		ch.Abort()
	}
	return payload, op, ok
}

// Free ends the session, and frees what it holds.
func (s *Core) Free() {
	s.State = session.StateEnded
	s.w.forget(&s.ID)
	s.Disarm()
	s.Partial.Release()
	s.ClearQueue()
}
