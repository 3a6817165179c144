package front

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file has the ways in which a request or an upgraded connection loses its access after the admission.

// An accessDeadline closes a request or a relay when its client's access ends.
type accessDeadline struct {
	at     time.Time // zero for never
	code   wsproto.Code
	reason string
	stop   func() // stops the timer; nil without one
	firm   bool   // the timer ends a response too, and not only the wait for a backend
}

// arm starts the timer for c, which gets at least grace from now. It replaces the timer of watchLogin, but not a firm one.
func (l *accessDeadline) arm(c session.Session, e *session.Entry, grace time.Duration) {
	if l.at.IsZero() || l.firm {
		return
	}
	if earliest := time.Now().Add(grace); l.at.Before(earliest) {
		l.at = earliest // for the snapshot, so that an upgrade does not renew the grace
	}
	l.disarm()
	l.firm, l.stop = true, e.Worker().Loop.AfterRealTime(min(time.Until(l.at), session.LongestLogin), func() { session.Revoke(c, session.ByLogin, l.code, l.reason) })
}

func (l *accessDeadline) disarm() {
	if l.stop != nil {
		l.stop()
	}
}

// accessDeadline returns the end of the login of an admitted request.
func (req *request) accessDeadline() accessDeadline {
	life := session.LoginLife(req.route.SessionTimeout, req.Expires)
	if life == 0 {
		return accessDeadline{}
	}
	code, reason := session.LoginEnd(life, req.route.SessionTimeout)
	return accessDeadline{at: time.Now().Add(life), code: code, reason: reason}
}

// isUnsent reports whether more of the request could reach a backend: it waits for one, or its body goes on.
func (v *visit) isUnsent() bool { return !v.bodyDone || v.IsWaiting() }

// watchLogin ends a request that is unsent when its login expires. A Content-Length is no reason to spare an upload, since
// the client chooses it.
func (v *visit) watchLogin() {
	l := &v.expiry
	if l.at.IsZero() || l.stop != nil || !v.isUnsent() {
		return
	}
	life := min(time.Until(l.at), session.LongestLogin)
	if !v.IsWaiting() {
		life = max(life, loginGrace)
	}
	l.stop = v.w.Loop.AfterRealTime(life, func() {
		if v.isUnsent() {
			session.Revoke(v, session.ByLogin, wsproto.CodePolicyViolation, l.reason)
		}
	})
}

// loginGrace is the least time that a response or an upload gets from its head on. A page of unknown length whose request came just
// before the login expired is not a stream.
const loginGrace = time.Second

// limitStream has a response without a Content-Length end with the client's login. One with a length may finish, also if
// a reload withdraws its origin.
func (v *visit) limitStream(sized bool) {
	if !v.IsListed() || v.expiry.at.IsZero() && session.OriginOf(v) == "" {
		return
	}
	if sized {
		v.w.ComesFrom(v, nil)
	} else {
		v.expiry.arm(v, &v.Entry, loginGrace)
	}
}

// Withdraw is [session.Revoke] for a client that a reload does not admit any more. A request that is under way gets grace
// to finish, also across an upgrade, unless more of it could reach the backend.
func Withdraw(c session.Session, why session.End, code wsproto.Code, reason string, grace time.Duration) {
	v, ok := c.(*visit)
	if !ok || v.wantsUpgrade || v.Tunnels() || v.isUnsent() {
		session.Revoke(c, why, code, reason)
		return
	}
	if deadline := time.Now().Add(grace); !v.expiry.firm || deadline.Before(v.expiry.at) {
		v.expiry.disarm()
		v.expiry = accessDeadline{at: deadline, code: code, reason: reason}
		v.expiry.arm(v, &v.Entry, 0)
	}
}

// Revoke implements [session.Session]. A request that no backend has acted on gets a response.
func (v *visit) Revoke(code wsproto.Code, reason string) {
	if v.status != 0 || !v.wantsUpgrade && !v.IsWaiting() {
		v.cutOffClient(code, reason)
		v.Close(code, reason)
		return
	}
	x, d := v.x, v.delivery
	x.abandonVisitUnlogged(session.ByServer)
	x.dismiss(d, code)
}

// Revoke implements [session.Session].
func (y *relay) Revoke(code wsproto.Code, reason string) {
	y.cutOffClient(code, reason)
	y.Close(code, reason)
}
