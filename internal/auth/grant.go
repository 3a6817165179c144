package auth

import (
	"slices"
	"time"
)

// A grant holds what a login needs from a token with a valid signature. It is immutable, and usually far smaller than
// the token.
type grant struct {
	denial     Denial    // non-zero if the token is refused regardless of the time
	principals []string  // the user, then the roles
	start, end time.Time // the token's validity period
}

// The cached grants of a key set take at most maxGrantBytes. Each counts as at least minGrantBytes, so there are at
// most 16,384.
const (
	maxGrantBytes = 16 << 20
	minGrantBytes = 1 << 10
)

// grantOf validates the claims of a token whose signature has been verified (RFC 7519 §4.1).
func (j *JWT) grantOf(claims map[string]any) *grant {
	start, end := moment(claims["nbf"]), moment(claims["exp"])
	if issued := moment(claims["iat"]); issued.After(start) {
		start = issued
	}
	user := userName(claim(claims, j.User))
	audiences, _ := claims["aud"].([]any)
	issuer, _ := claims["iss"].(string)
	switch {
	case normalizeIssuer(issuer) != normalizeIssuer(j.Issuer):
		j.warnOnce("token of another issuer refused", "iss", claims["iss"], "wanted", j.Issuer)
		return &grant{denial: WrongIssuer}
	case claims["aud"] != j.Audience && !slices.Contains(audiences, any(j.Audience)):
		j.warnOnce("token for another audience refused", "aud", claims["aud"], "wanted", j.Audience)
		return &grant{denial: WrongAudience}
	case user == "":
		return &grant{denial: NoUserClaim}
	case end.IsZero():
		return &grant{denial: NoExpiry}
	}
	return &grant{principals: append([]string{user}, words(claim(claims, j.Roles))...), start: start, end: end}
}

// admit returns the user and roles if the token is valid at the time now, and otherwise a [Denial].
func (g *grant) admit(c *Credentials, now time.Time) ([]string, error) {
	switch {
	case g.denial != 0:
		return nil, g.denial
	case g.start.After(now.Add(clockSkew)):
		return nil, NotYetValid
	case !now.Before(g.end.Add(clockSkew)):
		return nil, TokenExpired
	}
	c.endBy(g.end)
	return g.principals, nil
}

// size estimates the memory of g in a cache.
func (g *grant) size() int {
	const entryBytes, stringBytes = 256, 32
	n := entryBytes
	for _, name := range g.principals {
		n += stringBytes + len(name)
	}
	return max(n, minGrantBytes)
}
