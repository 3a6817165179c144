package front

import (
	"cmp"
	"net/http"
	"slices"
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
	Ticket    any       // what the guard knows of it, for [session.Request]
	Denial    *Denial   // why the client is refused; nil if it is admitted
}

// A Denial tells operators why a guard refused a client.
type Denial struct {
	Reason, Remedy string
	User           string // "" if not known. It may be any text that the client sent.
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

// credentials are what the request brings for the guard of its route; nil for nothing.
func (req *request) credentials() []byte {
	if req.Head == nil {
		return req.inner.authorization
	}
	if i := slices.IndexFunc(req.enveloped, isAuthorization); i >= 0 {
		if slices.ContainsFunc(req.enveloped[i+1:], isAuthorization) { // the backend might believe the other one
			return nil
		}
		return req.enveloped[i].Value
	}
	return req.route.credentials(req.Head)
}

func isAuthorization(f http1.Field) bool { return http1.EqualFold(f.Name, "Authorization") }

// challengeOf returns the challenge of a refused login, and whether the client can answer it. The vendor's library
// answers any, a browser only its own kinds, and a stream none.
func (req *request) challengeOf(l *Login) (challenge string, answerable bool) {
	switch {
	case l.Status != http.StatusUnauthorized, req.form == formStream, req.isHandshake() && !req.route.Guard.Native():
		return "", false
	case req.isHandshake(), req.form == formSite:
		return cmp.Or(l.Native, l.Challenge), true
	}
	return l.Challenge, true
}

// logIn adds a login to those of the request. The latest names the user, and the earliest end holds.
func (req *request) logIn(l *Login) {
	if l.Principal != "" || req.Principal == "" {
		req.Principal, req.Roles, req.Ticket = l.Principal, l.Roles, l.Ticket
	}
	req.endBy(l.Expires)
}

// endBy has the request's access end at t at the latest. The zero time is never.
func (req *request) endBy(t time.Time) {
	if !t.IsZero() && (req.Expires.IsZero() || t.Before(req.Expires)) {
		req.Expires = t
	}
}

func (w *Worker) askGuard(req *request, authorization []byte, later func(Login)) (l Login, now bool) {
	if w.dry != nil {
		return w.dry.Login(req.route, req.Client, authorization)
	}
	return req.route.Guard.Check(req.Client, authorization, later)
}
