package front

import (
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/splice"
	"github.com/kzfast/kzfast/wsproto"
)

// A bridgedServer is the handler of a backend's connection behind an upgrade. It also tells the balancers whether the
// backend keeps its WebSockets; see package outcomes.
type bridgedServer struct {
	*splice.End
	v *visit
}

func (s bridgedServer) Data(p []byte) {
	if s.v.fromServer(p); s.v.frames.cursor.SawClose() {
		s.v.recordEnd(s.v.frames.cursor.CloseCode())
	}
}

func (s bridgedServer) EOF() {
	s.noteEnd(nil)
	s.End.EOF()
}

func (s bridgedServer) Closed(err error) {
	s.noteEnd(err)
	s.End.Closed(err)
}

func (s bridgedServer) noteEnd(err error) {
	s.v.recordEnd(wsproto.CodeAbnormal)
	s.v.sideEnded(session.Backend, err)
	s.v.Ends(session.ByServer)
}

// recordStart follows a 101. Only the end of a WebSocket shows whether its backend has failed.
func (v *visit) recordStart() {
	if v.visitor == nil {
		return
	}
	if ticket := v.visitor.Outcomes().Start(v); v.frames.state == passOpen {
		v.ticket = ticket
	}
}

// recordEnd follows the backend's Close frame or the end of its connection. Neither counts as a response to the client or to us.
func (v *visit) recordEnd(code wsproto.Code) {
	if v.ticket == 0 || code == 0 {
		return
	}
	if !v.hasClientClosed() && !v.client.SawEOF && !v.frames.closing() && v.Age() <= outcomes.SettleTime {
		v.visitor.Outcomes().End(v.ticket, v, uint16(code))
	}
	v.ticket = 0
}
