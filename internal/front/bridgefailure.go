package front

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// Either peer of a proxied WebSocket may be another gateway. After sending a Close frame, a gateway takes a FIN as
// confirmation that all its messages were delivered, unless a special Pong precedes the FIN. So we send that Pong as a
// warning whenever messages may have been lost. A TCP reset would warn the peer too, but could destroy data that it has
// yet to read.

// forwardEnd is called when side has disconnected, and warns the opposite peer if its messages may have been lost. They
// count as delivered only if side closed without error after receiving everything up to that peer's Close frame.
func (b *bridge) forwardEnd(side session.Party, err error) {
	from, to, wasSentAll := b.server.Conn, session.ClientSide, b.hasClientClosed()
	if side == session.Client {
		from, to, wasSentAll = b.client.Conn, session.BackendSide, b.frames.cursor.SawClose() && !b.frames.closing()
	}
	if err != nil || !wasSentAll || from.Sending() {
		b.reportFailure(to)
	}
}

// cutBoth closes a proxied WebSocket without completing the closing handshake, after warning both peers that messages
// may have been lost.
func (b *bridge) cutBoth() {
	b.reportFailure(session.ClientSide)
	b.reportFailure(session.BackendSide)
	b.client.Close()
}

// reportFailure warns one peer that its messages may have been lost. It sends a special Pong or, in the middle of a
// frame, a TCP reset after the queued data. It skips a peer that has left, has sent no message, or has been sent a
// Close frame.
func (b *bridge) reportFailure(to session.Side) {
	end, at, hasOurClose := &b.client, &b.frames.cursor, b.frames.state == passCloseSent
	hasSentMessage := !b.sentToServer.IsEmpty()
	if to == session.BackendSide {
		end, at, hasOurClose = &b.server, b.clientFrames, b.frames.isCutOff
		// The cursor also counts the backend's messages that we discarded after sending our own Close frame.
		hasSentMessage = !b.sentToClient.IsEmpty() || b.frames.cursor.Messages() > 0
	}
	switch {
	case b.frames.state == passOpaque || at == nil:
	case to == session.ClientSide && !b.hasClientClosed():
		// No warning is needed: if the client's Close frame is unread, the kernel sends a reset.
	case end.Conn == nil || end.SawEOF || !hasSentMessage || hasOurClose || at.SawClose():
	case at.AtBoundary():
		end.Conn.Send(websocket.AppendSignOfLife(b.entry.Worker(), nil, to))
	default:
		end.Conn.CloseWithReset()
	}
}
