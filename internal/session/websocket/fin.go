package websocket

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// signOfFIN is the payload of a Ping that stands for the FIN of a TCP stream between two gateways. A gateway that
// passes the FIN on sends no Pong. Any other peer echoes the payload (RFC 6455 §5.5.2), and thereby declines it.
const signOfFIN = ownPingPrefix + " fin"

// SendFIN sends a FIN to the gateway at the other end of ch, and leaves the WebSocket open. It reports false unless ch
// is a plain, open WebSocket.
func SendFIN(ch session.Channel) bool {
	s := asConn(ch)
	if !isBetweenFrames(s) {
		return false
	}
	s.control(wsproto.OpPing, []byte(signOfFIN))
	return true
}

// DeclineFIN tells the gateway at the other end of ch that its FIN cannot be passed on as a half-close.
func DeclineFIN(ch session.Channel) {
	if s := asConn(ch); s != nil && s.State == session.StateOpen {
		s.sendPong([]byte(signOfFIN))
	}
}

func isBetweenFrames(s *Conn) bool {
	return s != nil && s.State == session.StateOpen && !s.hasBegunClosing() && !s.out.inFrame
}

// onFINFrame handles a Ping or Pong with the payload signOfFIN. It reports false if s carries no TCP stream.
func onFINFrame(s *Conn, op wsproto.Opcode) bool {
	switch stream := session.ByteStreamOf(s); {
	case stream == nil, s.IsLink():
		return false
	case op == wsproto.OpPong:
		stream.FINDeclined(s)
	case !stream.ForwardFIN(s):
		DeclineFIN(s)
	}
	return true
}
