package session

import (
	"time"

	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Silence returns the time since the peer's last sign of life.
func (s *WebSocket) Silence() time.Duration {
	if s.silence&paused != 0 {
		return 0
	}
	return s.silence.lasts(s.Worker())
}

// Unanswered is [Transport].Unanswered.
func (s *WebSocket) Unanswered() time.Duration { return s.t.Unanswered() }

// armLink sets the timer of a link whose receiver limits its silence.
func (s *WebSocket) armLink() {
	limiter := s.linkReceiver()
	if limiter == nil || s.State != StateOpen || s.hasBegunClosing() {
		return
	}
	ping, limit := limiter.SilenceLimits(s)
	if ping <= 0 {
		return
	}
	next := ping - s.Silence()
	if s.silence&pinged != 0 {
		next = min(ping, limit-s.Silence()) // a Pong starts the next silence
	}
	s.t.SetTimeout(max(next, Tick))
}

// checkLink is [WebSocket.Timeout] for such a link.
func (s *WebSocket) checkLink() {
	limiter := s.linkReceiver()
	if limiter == nil {
		return
	}
	switch ping, limit := limiter.SilenceLimits(s); {
	case ping <= 0:
	case s.silence&pinged == 0 && s.Silence() >= ping-Tick:
		s.silence |= pinged
		s.signal(wsx.Ping)
	case s.silence&pinged != 0 && s.Silence() >= limit-Tick && !s.keptWaiting():
		limiter.ClientGone()
	}
	s.armLink()
}
