package resume

import (
	"math"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// This file has the signs of life of a [Socket], in both directions.

var (
	_ session.ProgressReporter = (*socketLink)(nil)
	_ session.SilenceLimiter   = (*socketLink)(nil)
)

// slowestLink is the rate in bytes a second at which a client is assumed to receive what stands ahead of a Ping.
const slowestLink = 4 << 10

// ReportProgress implements [session.ProgressReporter].
func (l *socketLink) ReportProgress(next int64) {
	s := (*Socket)(l)
	s.owed = 0
	s.sendControl(session.AppendAnnounced(appendNumber(appendSecretTag(s.table.scratch[:0], letterAck, &s.secret), s.taken), next))
}

// SilenceLimits implements [session.SilenceLimiter]. The grace period of a silent client runs while its link stays in use,
// so any byte ends it.
func (l *socketLink) SilenceLimits() (ping, limit time.Duration) {
	s := (*Socket)(l)
	o := s.options
	if ping = o.Silence * 3 / 4; s.State != session.StateOpen || s.acked < s.out.First() { // the size of an oversized message is not kept
		return ping, math.MaxInt64
	}
	inFlight := time.Duration(s.out.Len() - int(s.unsent))
	return ping, o.Silence + o.Grace + inFlight*time.Second/slowestLink
}

// ClientGone implements [session.SilenceLimiter].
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
