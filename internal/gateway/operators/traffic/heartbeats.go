package traffic

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// A heartbeater is a session that sends heartbeats so that its client, or a proxy in between, does not time out. Unlike
// the gateway's own timeouts, theirs keep running while this process is paused.
type heartbeater interface {
	SendHeartbeatEarlier(pause time.Duration)
}

// maxAdvance caps how far heartbeats are brought forward. It exceeds any useful heartbeat interval, and is far too
// small to make a session's tick counter wrap.
const maxAdvance = 24 * time.Hour

// Heartbeats keeps the heartbeats of one worker's sessions on schedule in wall-clock time after the process has been
// paused. It may be used only on the worker's event loop.
type Heartbeats struct {
	Worker *session.Worker

	pending   time.Duration // total of the pauses that the next walk will apply
	isWalking bool
}

// Advance brings the next heartbeat of each session forward by pause, the time for which the process was paused. Pauses
// reported during a walk over the sessions are applied together in the next walk.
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
