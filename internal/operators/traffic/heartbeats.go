package traffic

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// A heartbeater is a session that sends heartbeats to keep its client, or a proxy on the way, from giving up. Their
// timeouts go on while this process is paused, unlike ours.
type heartbeater interface {
	SendHeartbeatEarlier(pause time.Duration)
}

// maxAdvance exceeds any interval between heartbeats that matters, and is far from making a session's ticks wrap.
const maxAdvance = 24 * time.Hour

// Heartbeats keeps the heartbeats of one worker's sessions on real time. It belongs to the worker's loop.
type Heartbeats struct {
	Worker *session.Worker

	pending   time.Duration // the pauses that the next walk passes on
	isWalking bool
}

// Advance brings the next heartbeat of each session forward by a pause of the process. Pauses that come during the walk
// over the sessions share the next one.
func (h *Heartbeats) Advance(pause time.Duration) {
	if h.pending += pause; h.isWalking || h.pending == 0 {
		return
	}
	pause = min(h.pending, maxAdvance)
	h.pending, h.isWalking = 0, true
	h.Worker.Walk(func(s session.Session) bool {
		if sender, ok := s.(heartbeater); ok {
			sender.SendHeartbeatEarlier(pause)
		}
		return true
	}, func() {
		h.isWalking = false
		h.Advance(0)
	})
}
