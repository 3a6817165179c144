package front

import (
	"cmp"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A Guard decides who may open a conversation.
type Guard interface {
	// Check judges the value of an Authorization header, nil for none, that the client
	// of t sends. A guard that has to ask a login server reports false and calls later
	// once, from any goroutine; it keeps nothing of authorization.
	Check(t session.Transport, authorization []byte, later func(Login)) (l Login, now bool)
	// Native reports whether a client without the vendor's library can
	// answer the challenge.
	Native() bool
}

// A Login is what a guard says about credentials.
type Login struct {
	Principal string    // the user's name
	Roles     []string  // his roles
	Status    int       // 0 admits; else that of the answer: 401, 403, 429 or 503
	Challenge string    // the WWW-Authenticate value of a 401
	Native    string    // the same for a browser, where that differs
	Expires   time.Time // when the conversation has to end; zero for never
	Ticket    any       // what the guard knows of it, for [session.Open]
}

// Reason is why l admits nobody.
func (l *Login) Reason() Reason {
	if l.Status > 403 {
		return LoginPutOff
	}
	return LoginRefused
}

// loginTimeout bounds the wait for a guard. Guards have shorter limits of their own.
const loginTimeout = 30 * time.Second

// A Finder is a [Guard] that knows where in a request credentials may stand.
// Others are given the Authorization header.
type Finder interface {
	// Find gives what Check is to be asked, nil for nothing. It may alias r.
	Find(r *http1.Request) []byte
}

// credentials are what a request brings for the route's guard.
func (r *Route) credentials(q *http1.Request) []byte {
	if f, ok := r.Guard.(Finder); ok {
		return f.Find(q)
	}
	v, _ := q.Header("Authorization")
	return v
}

// admit asks the route's guard about an upgrade. It gives nil for a request that is
// refused or has to wait: then says which.
func (x *exchange) admit(route *Route, r *http1.Request) (l *Login, then outcome) {
	if admitted := x.screen(route, r); !admitted {
		return nil, answered
	}
	if route.Guard == nil {
		return x.w.admitted(Login{}), answered
	}
	return x.login(route, r, route.credentials(r), handshakes(route.Guard))
}

// authorize is admit for a plain request.
func (x *exchange) authorize(c *call) (l *Login, then outcome) {
	if admitted := c.events.Session || x.screen(c.route, c.r); !admitted { // a stream's next request is no handshake
		return nil, answered
	}
	if c.route.Guard == nil {
		return x.w.admitted(Login{}), answered
	}
	credentials, enveloped := http1.Find(c.inner, "Authorization")
	if !enveloped {
		credentials = c.route.credentials(c.r)
	}
	return x.login(c.route, c.r, credentials, libraryAnswers)
}

// admitted lends l until the next login.
func (w *Worker) admitted(l Login) *Login {
	w.login = l
	return &w.login
}

// An answerer is who can answer a challenge.
type answerer uint8

const (
	nobodyAnswers answerer = iota
	browserAnswers
	libraryAnswers // the vendor's
)

// handshakes says who can answer a challenge to a WebSocket's handshake.
func handshakes(g Guard) answerer {
	if g.Native() {
		return browserAnswers
	}
	return nobodyAnswers
}

// login judges credentials, nil for none. The first challenge that somebody can answer is no refusal that the
// operator is told of.
func (x *exchange) login(route *Route, r *http1.Request, credentials []byte, answers answerer) (*Login, outcome) {
	l, now := x.logins[route]
	if !now {
		l, now = route.Guard.Check(x.t, credentials, x.loginAnswer(route))
	}
	if !now {
		x.asks = true
		x.t.SetTimeout(loginTimeout)
		return nil, waits
	}
	if l.Status == 0 {
		if x.record != nil {
			x.record.User = l.Principal
		}
		return x.w.admitted(l), answered
	}
	again := l.Status == 401 && answers != nobodyAnswers
	if credentials != nil || !again {
		x.w.notAdmitted(&l, route, x.t, r)
	}
	switch {
	case again:
		challenge := l.Challenge
		if answers == browserAnswers {
			challenge = cmp.Or(l.Native, challenge)
		}
		x.w.res.Add([]byte("WWW-Authenticate"), []byte(challenge))
		return nil, x.deny(401)
	case l.Status > 403:
		x.w.res.Add([]byte("Retry-After"), []byte("1"))
		return nil, x.deny(l.Status)
	}
	return nil, x.forbid()
}

// loginAnswer gives a guard's answer to the request that waits for it, which is then
// served as if it had just come. The connection may have ended meanwhile.
func (x *exchange) loginAnswer(route *Route) func(Login) {
	w, gen := x.w, x.gen
	return func(l Login) {
		w.Loop.Post(func() {
			if x.gen != gen || x.done {
				return
			}
			if x.logins == nil {
				x.logins = make(map[*Route]Login)
			}
			x.logins[route], x.asks = l, false
			x.t.Resume()
			x.goOn()
		})
	}
}
