package login

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

var remedies = [auth.NumDenials]string{
	auth.UnreadableCredentials: "compare the client's Authorization header with <http-challenge-scheme>",
	auth.MalformedToken:        "have the client send the whole token; an opaque one needs the login module kz:http",
	auth.UnsupportedAlgorithm:  "RS256, ES256 and the like need the issuer's public key in <keys> or <key-file>; HS256 needs its shared secret in <secret-file>",
	auth.UnknownKey:            "check that the keys of the jwt module belong to the issuer of the client's tokens",
	auth.WrongAuthority:        "compare its authority with <issuer> of the kz:certificate module",
	auth.NoCertificateName:     "compare its names with <user> of the kz:certificate module",
	auth.CertificateExpired:    "renew it",
	auth.WrongIssuer:           "compare its iss claim with <issuer> of the jwt module; the log has both",
	auth.WrongAudience:         "compare its aud claim with <audience> of the jwt module; the log has both",
	auth.NoUserClaim:           "set <user> of the jwt module to a claim that the tokens have",
	auth.NoExpiry:              "have the issuer set the exp claim",
	auth.NotYetValid:           "check the clocks of the issuer and of this member",
	auth.TokenExpired:          "have the client fetch a new token before it connects",
}

// denialOf returns the reason and remedy for a failed login.
func denialOf(res *auth.Result) *front.Denial {
	d := &front.Denial{User: res.User}
	switch {
	case res.Status == auth.Limited:
		d.Reason, d.Remedy = "this user or client has too many failed logins", "correct the client's password, and wait for the limit to pass"
	case res.KeyPending:
		d.Reason, d.Remedy = "the token's signing key has not been fetched yet", "have the client try again in 10 s"
	case errors.Is(res.Err, auth.ErrNoUser):
		d.Reason, d.Remedy = "the authentication server "+auth.ErrNoUser.Error(), auth.NoUserRemedy
	case res.Status == auth.Unavailable:
		d.Reason, d.Remedy = "the authentication server is unreachable or overloaded", "see 'kzfast alarms' and the log"
		if res.Err != nil { // keep the error out of Reason, which is the key for log throttling
			d.Remedy = report.Excerpt([]byte(outage.Reason(res.Err))) + "; " + d.Remedy
		}
	case res.Lacks != "":
		d.Reason, d.Remedy = fmt.Sprintf("the role %q is missing", res.Lacks), "give the user this role, or change <require-role>"
	default:
		why := cmp.Or(res.Denial, auth.WrongCredentials)
		d.Reason, d.Remedy = why.Error(), remedies[why]
	}
	return d
}
