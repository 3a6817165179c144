package auth

import (
	"context"
	"crypto/x509"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/kzfast/kzfast/internal/util/secrets"
)

// A Realm is a set of users with the way they identify themselves. It is
// read-only once in use.
type Realm struct {
	Description string // sent as realm="…"
	Scheme      Scheme
	Modules     []Module
	Failures    *Failures // limits those who guess passwords; nil for no limit
	ReadOnly    bool      // checks respect Failures, but add nothing to it
}

// Status is the outcome of a check.
type Status uint8

// The outcomes.
const (
	OK          Status = iota
	Challenge          // ask for other credentials: 401
	Forbidden          // 403
	Unavailable        // a module could not find out: 503
	Limited            // too many logins have failed: 429
	Later              // nobody can tell at once: see [AtOnce]
)

// A Client is what is known of a client besides its credentials.
type Client struct {
	Addr netip.Addr
	// Chain is the certificate that it has shown, verified, with those that vouch for it up
	// to one that is trusted; nil without.
	Chain []*x509.Certificate
}

// A Result is the outcome of [Realm.Check].
type Result struct {
	Status     Status
	Principal  string    // the user's name, without blanks around it or control characters; "" unless OK
	Roles      []string  // his roles, without that name
	Expires    time.Time // when the credentials end; zero for never
	Err        error     // why a module could not find out
	KeyPending bool      // Unavailable only until the issuer's keys are fetched again: no server has failed
	Expired    bool      // refused because the credentials have ended
	Lacks      string    // refused because the user does not have this role
	Denial     Denial    // why the credentials were refused; 0 if they were not
	User       string    // who lacks a role, or, if Limited, the name that the client claimed

	// Claims has the text of each of [JWT].Claims that the token has, by name. It must not be changed.
	Claims map[string]string
}

// Check decides about the value of an Authorization header (nil when there is
// none) that a client sends. The user must carry every required role; without one each user that
// logs in is admitted. The user's own name counts as a role where it cannot be mistaken for one:
// if a password proves it, and the realm's store has no role of that name. Users may have chosen
// their names, and nobody gets a role by that. Check takes as long as the realm's modules, but not
// longer than ctx.
func (r *Realm) Check(ctx context.Context, client Client, authorization []byte, requiredRoles []string) Result {
	c, ours, ok := r.Scheme.parse(authorization)
	refused := r.refusal(ours)
	guessable := ok && r.Scheme.basic() && r.Failures != nil
	if guessable && r.Failures.exceeded(c.Name, client.Addr) {
		refused.Status, refused.User, ok, guessable = Limited, c.Name, false, false
	}
	if !ok {
		if client.Chain == nil {
			if refused.Denial = UnreadableCredentials; len(authorization) == 0 {
				refused.Denial = NoCredentials
			}
			return refused
		}
		c = &Credentials{Scheme: r.Scheme}
	}
	c.Chain = client.Chain
	v, err := login(ctx, r.Modules, c)
	if err == errLater {
		return Result{Status: Later}
	}
	switch {
	case !guessable, r.ReadOnly:
	case err == nil && v.good:
		r.Failures.passed(c.Name, client.Addr)
	case v.bad: // also when another module could not find out
		r.Failures.failed(c.Name, client.Addr)
	}
	switch {
	case err != nil && !errors.Is(err, ErrRefused):
		return Result{Status: Unavailable, Err: secrets.Error(err), KeyPending: errors.Is(err, errKeyPending)} // URLs of servers may have passwords
	case err != nil:
		refused.Denial, refused.Expired = v.denial, v.denial == TokenExpired
		return refused
	}
	v.claims = c.claims
	return r.authorize(&v, c.Expires, requiredRoles, refused)
}

// Assume is Check for a client that has proved to be user.
func (r *Realm) Assume(user string, roles, requiredRoles []string) Result {
	return r.authorize(&verdict{user: user, roles: roles, asked: true}, time.Time{}, requiredRoles, r.refusal(true))
}

// refusal is the result of a failed login. ours says that the credentials have the realm's scheme.
func (r *Realm) refusal(ours bool) Result {
	if ours && r.Scheme == ApplicationToken || r.Scheme == Silent {
		return Result{Status: Forbidden}
	}
	return Result{Status: Challenge}
}

// authorize decides about a user who has logged in.
func (r *Realm) authorize(v *verdict, expires time.Time, requiredRoles []string, refused Result) Result {
	if !plain(v.user) {
		refused.Denial = UnusableName
		return refused
	}
	refused.User, refused.Lacks = v.user, missing(append(v.names, v.roles...), requiredRoles)
	switch {
	case refused.Lacks == "":
		return Result{Principal: v.user, Roles: v.roles, Claims: v.claims, Expires: expires}
	case !v.asked, r.Scheme == Bearer: // other credentials change nothing; RFC 6750 §3.1
		refused.Status = Forbidden
	}
	return refused
}

// plain reports whether a name stays what it is in a log, a header or another program: it is not
// empty, has no control characters, and no blanks that would be trimmed.
func plain(name string) bool {
	return name != "" && utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl) && strings.TrimSpace(name) == name
}

// missing is the first required role that is not among principals, "" when all are.
func missing(principals, required []string) string {
	for _, role := range required {
		if !slices.Contains(principals, role) {
			return role
		}
	}
	return ""
}

// Challenge returns the value of WWW-Authenticate (protocol.md §3.5). native
// leaves out the word Application, for clients that are browsers, and asks for UTF-8. Some clients of KAAZING
// Gateway would take that for a part of the realm.
func (r *Realm) Challenge(native bool) string {
	s := r.Scheme.String()
	if native {
		s = r.Scheme.Word()
	}
	if r.Scheme != ApplicationToken {
		s += ` realm="` + quotedText(r.Description) + `"`
	}
	if native && r.Scheme.basic() {
		s += `, charset="UTF-8"` // RFC 7617 §2.1
	}
	return s
}

var quoter = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// quotedText makes s fit between the quotes of a quoted-string (RFC 9110 §5.6.4).
// Control characters are left out.
func quotedText(s string) string {
	return quoter.Replace(strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f {
			return -1
		}
		return c
	}, s))
}
