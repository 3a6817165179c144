package streaming

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A core holds the state that [WebSocket] and [EventStream] have in common.
type core struct {
	session.Entry
	output
	ID     wse.ID // the session ID, which appears in the session's URLs
	recv   session.Receiver
	out    session.Assembler
	remote netip.AddrPort // the client address of the session's first request
}

func (w *Table) newCore(id wse.ID, remote netip.AddrPort, bound int32) core {
	return core{output: output{w: w, bound: bound}, ID: id, recv: session.Discard{}, remote: remote}
}

// RemoteAddr implements [session.Channel], as the following methods do.
func (s *core) RemoteAddr() netip.AddrPort { return s.remote }
func (s *core) Served() any                { return s.recv.Pair() }
func (s *core) IsWaiting() bool            { return s.recv.IsWaiting() }
func (s *core) SendSignal([]byte) bool     { return false }
func (s *core) Detach(wsproto.Code) bool   { return false }
func (s *core) Link() session.Channel      { return nil }

// Data implements [session.Handler]. It discards anything that a client sends after its request.
func (s *core) Data([]byte) {}

// assemble buffers the frame f, and returns the whole message once f completes it. ch is the session that embeds s, and
// is aborted if an incomplete message exceeds limit bytes.
func (s *core) assemble(ch session.Channel, f *wsproto.Frame, limit int) (payload []byte, op wsproto.Opcode, ok bool) {
	if f.Op.Control() {
		return nil, 0, false
	}
	if s.State != session.StateOpen {
		s.MarkIncomplete()
		return nil, 0, false
	}
	payload, op, ok = s.out.Add(f)
	if ok {
		s.Sent(&wsproto.Frame{Op: op, Len: int64(len(payload)), Data: payload})
	} else if s.out.Len() > limit {
		s.Ends(session.ByLimit)
		ch.Abort()
	}
	return payload, op, ok
}

// release ends the session, and frees what it holds.
func (s *core) release() {
	s.State = session.StateEnded
	s.w.forget(&s.ID)
	s.disarm()
	s.out.Release()
	s.emptied()
}
