package proxy

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// When a drain ends an idle stream, a side that may only have paused is dismissed: see [session.Dismiss]. This file
// decides which side that is, and passes on the dismissals of other gateways.

// dismissalCheckTime is a time after a FIN by which the reset of a [session.Dismiss] has arrived.
const dismissalCheckTime = 500 * time.Millisecond

// A streamSide is the TCP connection to the client or to the backend of a byte stream.
type streamSide struct {
	stream *byteStream
	conn   *session.Stream
}

func sideOf(s *byteStream, conn *session.Stream) streamSide { return streamSide{s, conn} }

// maySendMore reports whether this side of an idle stream may only have paused. Both may until the client has sent
// something. After that, a client may until it has a reply, and a backend if its reply was a transfer. A small reply
// ends the exchange, and its server may take its time to close.
func (side streamSide) maySendMore() bool {
	p, turn := side.stream.p, &side.stream.traffic.turn
	switch {
	case session.WasSentNothing(p.backend):
		return true
	case side.conn == streamOf(p.client):
		return turn.fromClient
	}
	return !turn.fromClient && turn.isTransfer
}

// needsDismissal reports whether the stream is idle, and a FIN alone would let this side lose its next write.
func (side streamSide) needsDismissal() bool {
	s := side.stream
	return !s.isDatabase && s.traffic.isIdle(s.p.w.Ticks()) && side.maySendMore() && !side.conn.HasBacklog()
}

// passDismissal is called for a FIN from the other side. It dismisses this side, and reports true, if the gateway at the
// other end of a tunnel has ended an idle stream with that FIN.
func (side streamSide) passDismissal(from *session.Stream) bool {
	if !side.needsDismissal() || !from.Connection().Receipts().IsPeerClosed() {
		return false
	}
	session.Dismiss(side.conn)
	return true
}

// expectDismissal is called when a FIN has been passed on to this side. If that FIN is another gateway's dismissal, a
// reset follows for which there is no event, so the first check of the half-closed stream comes early.
func (side streamSide) expectDismissal() {
	if p := side.stream.p; p.isConnected() && !p.awaitsReset() && side.needsDismissal() {
		streamOf(p.backend).SetTimeout(dismissalCheckTime)
	}
}
