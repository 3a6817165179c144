package front

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file ends requests and upgraded connections whose login expires, or whose access a reload revokes.

// An accessDeadline is a timer that closes a request or a proxied connection when the client's login expires or is
// revoked.
type accessDeadline struct {
	at             time.Time // at is the deadline, or zero if there is none.
	code           wsproto.Code
	reason         string
	stop           func() // stop cancels the timer. It is nil if none was started.
	abortsResponse bool   // If set, the timer also aborts a response in progress. Otherwise it spares a request that the backend has fully received.
}

// arm starts a timer that closes c at the deadline, but no sooner than grace from now. It replaces a timer from
// watchLogin, and does nothing if it has been called before.
func (l *accessDeadline) arm(c session.Session, e *session.Entry, grace time.Duration) {
	if l.at.IsZero() || l.abortsResponse {
		return
	}
	if earliest := time.Now().Add(grace); l.at.Before(earliest) {
		l.at = earliest // Snapshots store this time, so a binary upgrade does not renew the grace period.
	}
	l.disarm()
	l.abortsResponse, l.stop = true, e.Worker().Loop.AfterRealTime(min(time.Until(l.at), session.MaxLoginLifetime), func() { session.Revoke(c, session.ByLogin, l.code, l.reason) })
}

func (l *accessDeadline) disarm() {
	if l.stop != nil {
		l.stop()
	}
}

// accessDeadline returns when the login of an admitted request expires, with the close code to use then.
func (req *request) accessDeadline() accessDeadline {
	life := session.SessionLifetime(req.route.SessionTimeout, req.Expires)
	if life == 0 {
		return accessDeadline{}
	}
	code, reason := session.ExpiryCloseStatus(life, req.route.SessionTimeout)
	return accessDeadline{at: time.Now().Add(life), code: code, reason: reason}
}

// isUnsent reports whether part of the request has yet to reach a backend, because it is waiting for one or its body is
// still arriving.
func (rc *requestContext) isUnsent() bool { return !rc.bodyDone || rc.IsWaiting() }

// watchLogin starts a timer that ends the request if its login expires before all of it has reached the backend. An
// upload with a Content-Length is not exempt, because the client chooses that length.
func (rc *requestContext) watchLogin() {
	l := &rc.expiry
	if l.at.IsZero() || l.stop != nil || !rc.isUnsent() {
		return
	}
	life := min(time.Until(l.at), session.MaxLoginLifetime)
	if !rc.IsWaiting() {
		life = max(life, loginGrace)
	}
	l.stop = rc.w.Loop.AfterRealTime(life, func() {
		if rc.isUnsent() {
			session.Revoke(rc, session.ByLogin, wsproto.CodePolicyViolation, l.reason)
		}
	})
}

// loginGrace is the minimum time that a response or an upload gets before an expired login cuts it off. It lets an
// ordinary page of unknown length finish if it was requested just before the expiry.
const loginGrace = time.Second

// limitStream arranges for a response without a Content-Length to end when the login expires. A response with a length
// may finish, even if a reload disallows its origin.
func (rc *requestContext) limitStream(sized bool) {
	if !rc.IsListed() {
		return
	}
	if rc.expiry.at.IsZero() && session.OriginOf(rc) == "" {
		return
	}
	if sized {
		rc.w.ComesFrom(rc, nil)
	} else {
		rc.expiry.arm(rc, &rc.Entry, loginGrace)
	}
}

// RevokeWithGrace closes a session that the reloaded configuration no longer allows, like [session.Revoke]. An HTTP
// request that the backend has received completely gets the grace period to finish, even across a binary upgrade.
func RevokeWithGrace(c session.Session, why session.End, code wsproto.Code, reason string, grace time.Duration) {
	rc, ok := c.(*requestContext)
	if !ok || rc.wantsUpgrade || rc.IsUpgraded() || rc.isUnsent() {
		session.Revoke(c, why, code, reason)
		return
	}
	if deadline := time.Now().Add(grace); !rc.expiry.abortsResponse || deadline.Before(rc.expiry.at) {
		rc.expiry.disarm()
		rc.expiry = accessDeadline{at: deadline, code: code, reason: reason}
		rc.expiry.arm(rc, &rc.Entry, 0)
	}
}

// Revoke ends the request of a client that is no longer authorized. If no backend has acted on it, the client gets 403
// or 503. Otherwise the connection is closed, with code and reason if it is a WebSocket.
func (rc *requestContext) Revoke(code wsproto.Code, reason string) {
	hasReachedBackend := rc.status == 0 && !rc.wantsUpgrade && !rc.IsWaiting()
	if rc.status != 0 || hasReachedBackend {
		rc.Close(rc.cutOffClient(code, reason), reason)
		return
	}
	x, d := rc.x, rc.delivery
	x.cancelRequestUnlogged(session.ByServer)
	x.dismiss(d, code)
}

// Revoke closes the connection of a client that is no longer authorized, and forwards no more of its input.
func (y *relay) Revoke(code wsproto.Code, reason string) {
	y.Close(y.cutOffClient(code, reason), reason)
}
