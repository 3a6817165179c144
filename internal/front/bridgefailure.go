package front

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// Either side of a bridge may be a gateway, which takes a FIN for the answer to its Close frame unless a sign of life has
// come first. So one precedes every FIN that is no answer. Unlike a reset, it cannot destroy data that a peer has yet to read.

// forwardEnd is called before the end of one side's connection reaches the other. Only the FIN of a peer whose host has
// received everything, up to the other's Close frame, is an answer.
func (b *bridge) forwardEnd(side session.Party, err error) {
	from, to, wasSentAll := b.server.Conn, session.ClientSide, b.hasClientClosed()
	if side == session.Client {
		from, to, wasSentAll = b.client.Conn, session.BackendSide, b.frames.cursor.SawClose() && !b.frames.closing()
	}
	if err != nil || !wasSentAll || from.Sending() {
		b.reportFailure(to)
	}
}

// cutBoth gives a WebSocket up.
func (b *bridge) cutBoth() {
	b.reportFailure(session.ClientSide)
	b.reportFailure(session.BackendSide)
	b.client.Close()
}

// reportFailure sends the sign of life, or in the middle of a frame a reset behind the queued data. A peer needs neither if
// it has left, has sent no message, or has been sent a Close frame.
func (b *bridge) reportFailure(to session.Side) {
	end, at, hasOurClose := &b.client, &b.frames.cursor, b.frames.state == passCloseSent
	hasSentMessage := !b.sentToServer.IsEmpty()
	if to == session.BackendSide {
		end, at, hasOurClose = &b.server, b.clientFrames, b.frames.isCutOff
		// The cursor also counts the messages that were dropped behind our Close frame.
		hasSentMessage = !b.sentToClient.IsEmpty() || b.frames.cursor.Messages() > 0
	}
	switch {
	case b.frames.state == passOpaque || at == nil:
	case to == session.ClientSide && !b.hasClientClosed(): // a Close frame that we have not read meets a reset
	case end.Conn == nil || end.SawEOF || !hasSentMessage || hasOurClose || at.SawClose():
	case at.AtBoundary():
		end.Conn.Send(websocket.AppendSignOfLife(b.entry.Worker(), nil, to))
	default:
		end.Conn.CloseWithReset()
	}
}
