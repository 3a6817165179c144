package websocket

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Silence returns the time since the peer's last sign of life.
func (s *Conn) Silence() time.Duration {
	if s.silence&paused != 0 {
		return 0
	}
	return s.silence.lasts(s.Worker())
}

// armLink sets the timer of a link whose receiver limits its silence.
func (s *Conn) armLink() {
	limiter := s.linkReceiver()
	if limiter == nil || s.State != session.StateOpen || s.hasBegunClosing() {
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
	s.t.SetTimeout(max(next, session.Tick))
}

// checkLink is [Conn.Timeout] for such a link.
func (s *Conn) checkLink() {
	limiter := s.linkReceiver()
	if limiter == nil {
		return
	}
	switch ping, limit := limiter.SilenceLimits(s); {
	case ping <= 0:
	case s.silence&pinged == 0 && s.Silence() >= ping-session.Tick:
		s.silence.pingedAfter(s.Worker(), ping)
		s.signal(wsx.Ping)
	case s.silence&pinged != 0 && s.Silence() >= limit-session.Tick && !s.keptWaiting():
		limiter.ClientGone()
	}
	s.armLink()
}
