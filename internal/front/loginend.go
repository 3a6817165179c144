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
	l.disarm()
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

// NoteRevoked records that a reload has revoked the access of the request c, which the caller closes after grace.
// The caller's timer ends with the process, so the snapshot carries this deadline through an upgrade.
func NoteRevoked(c session.Conversation, grace time.Duration, code wsproto.Code, reason string) {
	if v, ok := c.(*visit); ok && v.revoked == nil {
		v.revoked = &loginEnd{at: time.Now().Add(grace), code: code, reason: reason}
	}
}

// accessEnd returns when v loses its access, and whether the response ends then.
func (v *visit) accessEnd() (end *loginEnd, endsResponse bool) {
	if v.revoked != nil {
		return v.revoked, true
	}
	return &v.expiry, v.expiry.stop != nil
}
