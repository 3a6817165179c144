package resume

import (
	"math"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// This file handles the keepalives and timeouts of a [Socket], in both directions.

const (
	// slowestLink is the lowest rate at which a client is assumed to receive a message, in bytes per second.
	slowestLink = 4 << 10
	// clientAckTime is the longest that a client may take to acknowledge a message that it has received.
	clientAckTime = 5 * time.Second
	// maxExtensions limits how often the close timeout is extended by noticeTime for a client whose progress cannot be
	// seen. The extensions add up to 10 minutes.
	maxExtensions = 20

	never time.Duration = math.MaxInt64
)

// ReportProgress implements [websocket.LinkReceiver].
func (l *socketLink) ReportProgress(next int64) {
	s := (*Socket)(l)
	s.owed = 0
	s.sendControl(websocket.AppendNextMessageSize(s.countMessage(letterAck), next))
}

// SilenceLimits implements [websocket.LinkReceiver]. The limit includes the grace period: a silent client keeps its
// connection meanwhile, and recovers by sending any byte.
func (l *socketLink) SilenceLimits(link *websocket.Conn) (ping, limit time.Duration) {
	s := (*Socket)(l)
	ping, limit = s.options.Silence*3/4, s.options.Silence+s.options.Grace
	switch {
	case ping == 0, s.State != session.StateOpen:
		return ping, never
	case s.out.Len() == int(s.unsent) && s.acked >= s.out.First() && !s.is(linkInMessage): // nothing is in flight
		return ping, limit
	}
	busy := s.busyLimit(limit)
	// TCP is making no progress, so count the silence from the last packet.
	if unanswered := link.Connection().Unanswered(); unanswered > 0 {
		return ping, min(busy, limit+max(link.Silence()-unanswered, 0))
	}
	return ping, busy
}

// busyLimit returns the silence limit for a client whose Ping is queued behind messages. The client acknowledges
// messages as they arrive, so the limit only has to allow for the transfer of the longest one.
func (s *Socket) busyLimit(limit time.Duration) time.Duration {
	// Set no limit while an oversized message is in flight, because its size is unknown.
	if s.acked < s.out.First() || s.is(linkInMessage) && s.out.PartialLen() == 0 {
		return never
	}
	inFlight := s.out.Records()[:s.out.Len()-int(s.unsent)]
	return max(limit, clientAckTime) + time.Duration(inFlight.Longest())*time.Second/slowestLink
}

// isReading implements [Session]. A client counts as reading while the gateway's send queue has a backlog, which the
// send timeout bounds. Recent input from the client also counts, up to maxExtensions times, because network buffers
// hide its progress through a long message. So does the wait for its last messages, which the close timeout bounds.
func (s *Socket) isReading() bool {
	if s.isAwaitingLastMessages() {
		return true
	}
	hasRecentInput := s.link != nil && s.link.Silence() < noticeTime && s.wait.extensions < maxExtensions
	return session.IsBehind(s.Connection()) || hasRecentInput && s.State == session.StateClosing && s.acked+1 < s.out.Count()
}

// ClientGone implements [websocket.LinkReceiver].
func (l *socketLink) ClientGone() { expire((*Socket)(l)) }
