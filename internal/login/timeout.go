package login

import (
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/login/logincache"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A timedService ends each conversation when its login does, by the realm's
// session-timeout or the end of the client's token, whatever carries it.
type timedService struct {
	session.Service
	life time.Duration // 0: no limit
	open bool          // nobody has to log in, though some did before a reload

	clients *logincache.Clients // of all members; nil if none is known
}

// WithTimeout is s with the timeout of its realm, if it has one.
func (l *Logins) WithTimeout(s session.Service, c *conf.Service) session.Service {
	switch {
	case s == nil:
		return nil
	case !c.Protected:
		return &timedService{Service: s, open: true, clients: l.Clients}
	}
	return &timedService{Service: s, life: c.Realm.SessionTimeout, clients: l.Clients}
}

// Open implements [session.Service].
func (s *timedService) Open(ch session.Channel, o *session.Request) session.Receiver {
	t, _ := o.Ticket.(*ticket)
	return s.limit(ch, s.Service.Open(ch, o), o.Principal, 0, o.Expires, t)
}

// Continue implements [session.Continuer].
func (s *timedService) Continue(ch session.Channel, kept any, p session.Passage) session.Receiver {
	next, ok := s.Service.(session.Continuer)
	if !ok {
		ch.Close(wsproto.CodeServiceRestart, "")
		return nil
	}
	var expires time.Time
	var t *ticket
	if k, timed := kept.(*keptLife); timed {
		kept = k.Inner
		if l, err := logincache.ReadLogin(k.Ticket); err == nil && k.Ticket != nil && s.clients != nil {
			t = &ticket{Login: *l}
		}
		if k.Login > 0 {
			expires = time.Now().Add(k.Login)
		}
	}
	user, age := session.LoginOf(ch)
	return s.limit(ch, next.Continue(ch, kept, p), user, age, expires, t)
}

// Adopt implements [session.Adopter].
func (s *timedService) Adopt(ch session.Channel, old session.Receiver) session.Receiver {
	r, timed := old.(*timedReceiver)
	if !timed {
		r = &timedReceiver{Receiver: old, stop: func() {}}
	}
	r.stop()
	defer r.release() // behind the new hold, so that other members never miss the login
	user, age := session.LoginOf(ch)
	return s.limit(ch, session.Transfer(s.Service, ch, r.Receiver), user, age, r.expires, r.ticket)
}

// IsWaiting implements [session.Receiver].
func (r *timedReceiver) IsWaiting() bool { return r.rechecking || r.Receiver.IsWaiting() }

// limit ends a conversation of user, whose login was age ago and expires, in time.
func (s *timedService) limit(ch session.Channel, recv session.Receiver, user string, age time.Duration, expires time.Time, t *ticket) session.Receiver {
	timeout := s.life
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

// A timedReceiver has the timer that ends its conversation.
type timedReceiver struct {
	session.Receiver
	expires time.Time // the login; zero for never
	stop    func()

	ticket  *ticket // nil: no other member knows of it
	clients *logincache.Clients

	rechecking bool // the login server is being asked about the ticket
}

func init() { columns.Register("life", new(keptLife)) }

// A keptLife is a timedReceiver on its way into the new process.
type keptLife struct {
	Login  time.Duration // until it expires; 0 for never
	Ticket []byte        // an [logincache.Login]; nil without
	Inner  any
}

// Keep implements [session.Session].
func (r *timedReceiver) Keep(p session.Passage) (any, bool) {
	k := new(keptLife)
	if !r.expires.IsZero() {
		k.Login = max(time.Until(r.expires), 1)
	}
	if r.ticket != nil {
		k.Ticket = r.ticket.Append(nil)
	}
	inner, ok := r.Receiver.Keep(p)
	k.Inner = inner
	return k, ok
}

// Closed implements [session.Receiver].
func (r *timedReceiver) Closed(ch session.Channel, code wsproto.Code, reason []byte) {
	r.stop()
	r.release()
	r.Receiver.Closed(ch, code, reason)
}
