package auth

import (
	"cmp"
	"slices"
	"time"
)

// A grant holds what a login needs from a token with a valid signature. It is immutable, and usually far smaller than
// the token.
type grant struct {
	denial     Denial            // non-zero if the token is refused regardless of the time
	principals []string          // the user, then the roles
	claims     map[string]string // see [Result]
	start, end time.Time         // the token's validity period
}

// The cached grants of a key set take at most maxGrantBytes. Each counts as at least minGrantBytes, so there are at
// most 16,384.
const (
	maxGrantBytes = 16 << 20
	minGrantBytes = 1 << 10
)

// grantOf validates the claims of a token whose signature has been verified (RFC 7519 §4.1).
func (j *JWT) grantOf(payload string) *grant {
	claims := readObject(payload)
	start, end := moment(claims["nbf"]), moment(claims["exp"])
	if issued := moment(claims["iat"]); issued.After(start) {
		start = issued
	}
	user := userName(claim(claims, j.User))
	issuer, _ := claims["iss"].(string)
	switch {
	case j.Issuer != "" && normalizeIssuer(issuer) != normalizeIssuer(j.Issuer):
		j.warnOnce("token of another issuer refused", "iss", claims["iss"], "wanted", j.Issuer)
		return &grant{denial: WrongIssuer}
	case !j.isAudience(claims["aud"]):
		j.warnOnce("token for another audience refused", "aud", claims["aud"], "wanted", cmp.Or(j.Audience, "none, since the module has no <audience>"))
		return &grant{denial: WrongAudience}
	case user == "":
		return &grant{denial: NoUserClaim}
	case end.IsZero():
		return &grant{denial: NoExpiry}
	}
	return &grant{principals: append([]string{user}, words(claim(claims, j.Roles))...), claims: claimTexts(payload, j.Claims), start: start, end: end}
}

// isAudience reports whether a token with that value of the claim aud is meant for j.
func (j *JWT) isAudience(aud any) bool {
	list, isList := aud.([]any)
	if j.Audience == "" && (aud == nil || isList && len(list) == 0) {
		return true
	}
	return aud == j.Audience || slices.Contains(list, any(j.Audience))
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
	if c.claims == nil {
		c.claims = g.claims
	}
	return g.principals, nil
}

// size estimates the memory of g in a cache.
func (g *grant) size() int {
	const entryBytes, stringBytes = 256, 32
	n := entryBytes
	for _, name := range g.principals {
		n += stringBytes + len(name)
	}
	for _, text := range g.claims {
		n += 2*stringBytes + len(text)
	}
	return max(n, minGrantBytes)
}
