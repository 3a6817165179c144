package login

import (
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/wsproto"
)

// A timedService wraps a service, and closes each session when its login ends: at the realm's session-timeout, or when
// the client's token expires. It applies to every kind of session.
type timedService struct {
	session.Service
	sessionTimeout time.Duration // the realm's session-timeout; 0 for no limit
	open           bool          // the service needs no login, though sessions from before a reload may have one

	clients *Cache // the cluster's login cache, or nil
}

// WithTimeout wraps s, the service configured by c, so that its sessions end when their logins do. It returns nil if s
// is nil.
func (l *Logins) WithTimeout(s session.Service, c *conf.Service) session.Service {
	switch {
	case s == nil:
		return nil
	case !c.Protected:
		return &timedService{Service: s, open: true, clients: l.Clients}
	}
	return &timedService{Service: s, sessionTimeout: c.Realm.SessionTimeout, clients: l.Clients}
}

// Open implements [session.Service].
func (s *timedService) Open(ch session.Channel, o *session.Request) session.Receiver {
	t, _ := o.Ticket.(*ticket)
	return s.limit(ch, s.Service.Open(ch, o), o.Principal, 0, o.Expires, t)
}

// Continue implements [session.Continuer].
func (s *timedService) Continue(ch session.Channel, saved any, p session.Passage) session.Receiver {
	next, ok := s.Service.(session.Continuer)
	if !ok {
		ch.Close(wsproto.CodeServiceRestart, "")
		return nil
	}
	var expires time.Time
	var t *ticket
	if k, timed := saved.(*timeoutSnapshot); timed {
		saved = k.Inner
		if l, err := ReadCachedLogin(k.Ticket); err == nil && k.Ticket != nil && s.clients != nil {
			t = &ticket{CachedLogin: *l}
		}
		if k.Login > 0 {
			expires = time.Now().Add(k.Login)
		}
	}
	user, age := session.LoginOf(ch)
	return s.limit(ch, next.Continue(ch, saved, p), user, age, expires, t)
}

// Adopt implements [session.Adopter].
func (s *timedService) Adopt(ch session.Channel, old session.Receiver) session.Receiver {
	r, timed := old.(*timedReceiver)
	if !timed {
		r = &timedReceiver{Receiver: old, stop: func() {}}
	}
	r.stop()
	defer r.release() // runs after the new hold, so that other members never lose the login
	user, age := session.LoginOf(ch)
	return s.limit(ch, session.Transfer(s.Service, ch, r.Receiver), user, age, r.expires, r.ticket)
}

// IsWaiting implements [session.Receiver].
func (r *timedReceiver) IsWaiting() bool { return r.rechecking || r.Receiver.IsWaiting() }

// limit wraps recv so that the session ch is closed when the login of user ends. age is the time since the login, and
// expires is its expiry time, or zero. It also publishes t, unless t is nil.
func (s *timedService) limit(ch session.Channel, recv session.Receiver, user string, age time.Duration, expires time.Time, t *ticket) session.Receiver {
	timeout := s.sessionTimeout
	if timeout > 0 {
		timeout = max(timeout-age, 1)
	}
	life := session.SessionLifetime(timeout, expires)
	code, reason := session.ExpiryCloseStatus(life, timeout)
	if recv == nil || user == "" || life == 0 && t == nil || s.open && len(session.OwnersOf(ch)) == 0 {
		return recv
	}
	r := &timedReceiver{Receiver: recv, expires: expires, stop: func() {}}
	if life > 0 {
		r.stop = ch.Worker().Loop.AfterRealTime(life, func() {
			session.Revoke(ch, session.ByLogin, code, reason)
		})
	}
	if t != nil {
		r.hold(ch, t, s.clients)
	}
	return r
}

// A timedReceiver wraps the receiver of a session, and owns the timer that closes the session when its login ends.
type timedReceiver struct {
	session.Receiver
	expires time.Time // when the login expires; zero for never
	stop    func()

	ticket  *ticket // nil unless the login is shared with other members
	clients *Cache

	rechecking bool // the login server is being asked about the ticket
}

func init() { columns.Register("life", new(timeoutSnapshot)) }

// A timeoutSnapshot is the snapshot of a timedReceiver for a binary upgrade.
type timeoutSnapshot struct {
	Login  time.Duration // the time until the login expires; 0 for never
	Ticket []byte        // an encoded [CachedLogin], or nil
	Inner  any
}

// Snapshot implements [session.Session].
func (r *timedReceiver) Snapshot(p session.Passage) (any, bool) {
	k := new(timeoutSnapshot)
	if !r.expires.IsZero() {
		k.Login = max(time.Until(r.expires), 1)
	}
	if r.ticket != nil {
		k.Ticket = r.ticket.Append(nil)
	}
	inner, ok := r.Receiver.Snapshot(p)
	k.Inner = inner
	return k, ok
}

// Closed implements [session.Receiver].
func (r *timedReceiver) Closed(ch session.Channel, code wsproto.Code, reason []byte) {
	r.stop()
	r.release()
	r.Receiver.Closed(ch, code, reason)
}
