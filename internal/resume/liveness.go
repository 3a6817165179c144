package resume

import (
	"math"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// This file has the signs of life of a [Socket], in both directions.

const (
	// slowestLink is the rate in bytes a second at which a client is assumed to receive a message.
	slowestLink = 4 << 10
	// clientAckTime is the time in which a client acknowledges a message that it has received.
	clientAckTime = 5 * time.Second
	// maxExtensions gives a closing client that shows no progress 10 minutes.
	maxExtensions = 20

	never time.Duration = math.MaxInt64
)

// ReportProgress implements [websocket.LinkReceiver].
func (l *socketLink) ReportProgress(next int64) {
	s := (*Socket)(l)
	s.owed = 0
	s.sendControl(websocket.AppendNextMessageSize(appendNumber(appendSecretTag(s.table.scratch[:0], letterAck, &s.secret), s.taken), next))
}

// SilenceLimits implements [websocket.LinkReceiver]. The grace period of a silent client runs while its link stays in use,
// so any byte ends it.
func (l *socketLink) SilenceLimits(link *websocket.Conn) (ping, limit time.Duration) {
	s := (*Socket)(l)
	ping, limit = s.options.Silence*3/4, s.options.Silence+s.options.Grace
	switch {
	case ping == 0, s.State != session.StateOpen:
		return ping, never
	case s.out.Len() == int(s.unsent) && s.acked >= s.out.First() && !s.is(linkMidway): // nothing is in flight
		return ping, limit
	}
	busy := s.busyLimit(limit)
	if unanswered := link.Connection().Unanswered(); unanswered > 0 { // no message is moving, so the silence began with the last packet
		return ping, min(busy, limit+max(link.Silence()-unanswered, 0))
	}
	return ping, busy
}

// busyLimit extends the limit for a client whose Ping waits behind messages. Such a client acknowledges them as they
// arrive, so only the longest can keep it silent, however many there are.
func (s *Socket) busyLimit(limit time.Duration) time.Duration {
	if s.acked < s.out.First() || s.is(linkMidway) && s.out.PartialLen() == 0 { // the size of an oversized message is not kept
		return never
	}
	inFlight := s.out.Records()[:s.out.Len()-int(s.unsent)]
	return max(limit, clientAckTime) + time.Duration(inFlight.Longest())*time.Second/slowestLink
}

// isReading implements [Session]. The send timeout bounds a backlog of ours. Buffers further on hide a client's progress in
// a long message, so its signs of life count for a limited time.
func (s *Socket) isReading() bool {
	isHeard := s.link != nil && s.link.Silence() < noticeTime && s.wait.extensions < maxExtensions
	return session.IsBehind(s.Connection()) || isHeard && s.State == session.StateClosing && s.acked+1 < s.out.Count()
}

// ClientGone implements [websocket.LinkReceiver].
func (l *socketLink) ClientGone() { expire((*Socket)(l)) }

// appendSilence appends to a prompt for how many milliseconds the present link has been silent, or a long time if there
// is none. A browser that waits for a long message learns from it whether its connection lives.
func (s *Socket) appendSilence(prompt []byte) []byte {
	silence := s.options.Grace + noticeTime
	if s.link != nil {
		silence = s.link.Silence()
	}
	return appendNumber(prompt, uint64(silence.Milliseconds()))
}
