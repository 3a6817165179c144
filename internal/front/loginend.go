package front

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A loginEnd closes a visit or a relay when its client's login ends.
type loginEnd struct {
	at     time.Time // zero for never
	code   wsproto.Code
	reason string
	stop   func() // of the timer; nil without
}

// arm starts the timer for c, which gets at least grace from now.
func (l *loginEnd) arm(c session.Conversation, e *session.Entry, grace time.Duration) {
	if l.at.IsZero() {
		return
	}
	if earliest := time.Now().Add(grace); l.at.Before(earliest) {
		l.at = earliest // for the snapshot, so that an upgrade does not renew the grace
	}
	l.stop = e.Worker().Loop.After(time.Until(l.at), func() {
		e.Ends(session.ByLogin)
		c.Close(l.code, l.reason)
	})
}

func (l *loginEnd) disarm() {
	if l.stop != nil {
		l.stop()
	}
}
