package front

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// An Authenticator authenticates and authorizes the clients of a route.
type Authenticator interface {
	// Check verifies the Authorization value that the client on t has sent, which is nil if there is none. If it has to
	// ask a login server, it reports false and calls later exactly once, from any goroutine. It must not retain
	// authorization.
	Check(t session.Transport, authorization []byte, later func(Login)) (l Login, now bool)
	// Native reports whether a client without KAAZING's library can respond to the authentication challenge.
	Native() bool
}

// A Login is the result of checking a client's credentials with the route's [Authenticator].
type Login struct {
	session.Identity
	Status    int       // Status is 0 on success, and otherwise the response status: 401, 403, 429 or 503.
	Challenge string    // Challenge is the WWW-Authenticate value of a 401.
	Native    string    // Native replaces Challenge for clients without KAAZING's library, if it is not empty.
	Expires   time.Time // Expires is when the session has to end, or zero if there is no limit.
	// Ticket is the authenticator's own data about the login, which is passed on in [session.Request].
	Ticket any
	Denial *Denial // Denial says why the client is refused. It is nil on success.
}

// A Denial tells operators why an authenticator has refused a client, and what to do about it.
type Denial struct {
	Reason, Remedy string
	User           string // User is empty if it is unknown. It is untrusted text from the client.
}

// Reason classifies a failed login as temporary (429, 503) or as a rejection of the credentials.
func (l *Login) Reason() Reason {
	if l.Status > 403 {
		return LoginPutOff
	}
	return LoginRefused
}

// loginTimeout bounds the wait for a check of credentials. It is a backstop: each authenticator has a shorter timeout.
const loginTimeout = 30 * time.Second

// A CredentialFinder is an [Authenticator] that extracts the credentials from a request itself. Other authenticators
// are given the Authorization header.
type CredentialFinder interface {
	// Find returns the credentials to pass to Check, or nil if r has none. The result may alias r.
	Find(r *http1.Request) []byte
}

// credentials extracts the credentials for the route's authenticator from q. It returns nil if there are none.
func (r *Route) credentials(q *http1.Request) []byte {
	if f, ok := r.Authenticator.(CredentialFinder); ok {
		return f.Find(q)
	}
	v, _ := q.Header("Authorization")
	return v
}

// credentials returns the request's credentials for the authenticator of its route, or nil.
func (req *request) credentials() []byte {
	switch req.form {
	case formStream:
		return nil
	case formInner:
		return req.nested.credentials
	}
	var inner []http1.Field
	if e := req.target.Envelope; e != nil {
		inner = e.Inner().Headers()
	}
	if i := slices.IndexFunc(inner, isAuthorization); i >= 0 {
		if slices.ContainsFunc(inner[i+1:], isAuthorization) {
			// With two headers, the backend might use the one that was not checked.
			return nil
		}
		return inner[i].Value
	}
	return req.route.credentials(req.Head)
}

func isAuthorization(f http1.Field) bool { return http1.EqualFold(f.Name, "Authorization") }

// challengeOf returns the WWW-Authenticate value for a refused login, and whether the client can respond to it.
// KAAZING's library handles every scheme, a browser only the standard ones, and a TCP or UDP client none.
func (req *request) challengeOf(l *Login) (challenge string, canChallenge bool) {
	switch {
	case l.Status != http.StatusUnauthorized, req.form == formStream, req.isHandshake() && !req.route.Authenticator.Native():
		return "", false
	case req.isHandshake(), req.form == formHandler:
		return cmp.Or(l.Native, l.Challenge), true
	}
	return l.Challenge, true
}

// logIn merges a successful login into the request. With several logins, the last one names the user and the earliest
// expiry applies.
func (req *request) logIn(l *Login) {
	if l.Principal != "" || req.Principal == "" {
		req.Identity, req.Ticket = l.Identity, l.Ticket
	}
	req.limitExpiry(l.Expires)
}

// limitExpiry moves the expiry of the request's login to t, if t is earlier. The zero time means no expiry.
func (req *request) limitExpiry(t time.Time) {
	if t.IsZero() {
		return
	}
	if req.Expires.IsZero() || t.Before(req.Expires) {
		req.Expires = t
	}
}

// authenticate authenticates req with the credentials in authorization, or simulates that in a [DryRun]. If now is
// false, the result is not known yet, and is passed to the callback later.
func (w *Worker) authenticate(req *request, authorization []byte, later func(Login)) (l Login, now bool) {
	if w.dry != nil {
		return w.dry.Login(req.route, req.Client, authorization)
	}
	return req.route.Authenticator.Check(req.Client, authorization, later)
}
