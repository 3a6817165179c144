package auth

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
)

// A JWT is the login module of type jwt: a token is good when an issuer signed it, for
// this audience, and it has not expired. The issuer's keys are fetched when they are
// first needed, and again when a token names one that is not among them. Such a
// token is refused only on the word of a fetch that began after its key was first named.
type JWT struct {
	Keys     string // URL of the issuer's key set (RFC 7517 §5), or of its OpenID configuration
	Issuer   string // iss of good tokens
	Audience string // aud of good tokens
	User     string // claim with the user's name
	// Roles is the claim with his roles, a list or words with blanks between them.
	// Points lead into objects: realm_access.roles.
	Roles  string
	Client *http.Client // fetches the keys; its time limit holds
	Logger *slog.Logger // nil discards

	flight  singleflight.Group
	mu      sync.Mutex // guards what follows
	set     *keySet    // nil before the first success
	got     time.Time  // when set was fetched
	asked   time.Time  // the latest attempt
	said    map[string]bool
	missing missingKeys
}

const (
	keysAge   = 15 * time.Minute // after which keys that the issuer has withdrawn are forgotten
	keysPause = 10 * time.Second // between two attempts, whatever tokens name
	maxKeys   = 1 << 20          // bytes of a key set
	clockSkew = 30 * time.Second // between the issuer and us
)

// Login implements [Login].
func (j *JWT) Login(ctx context.Context, c *Credentials) ([]string, error) {
	if c.Scheme.basic() {
		return nil, ErrRefused
	}
	set, current := j.held()
	if current {
		if claims, ok := set.recall(sha256.Sum256([]byte(c.Token))); ok {
			return j.admit(c, claims, time.Now())
		}
	}
	token, ok := parseToken(c.Token)
	if !ok {
		return nil, MalformedToken
	}
	var claims map[string]any
	proven := false
	if current {
		claims, proven = set.prove(c.Token, &token)
	}
	if !proven && !(current && set.has(token.kid)) {
		key := keyNameOf(token.kid, c.Token)
		if set == nil || !set.has(token.kid) {
			j.missing.add(key)
		}
		latest, err := j.keys(ctx)
		if errors.Is(err, errLater) {
			return nil, err
		}
		if latest == nil {
			return nil, fmt.Errorf("keys of %s: %w", j.Issuer, err)
		}
		if latest != set || !current {
			claims, proven = latest.prove(c.Token, &token)
		}
		if !proven && !latest.has(token.kid) && !j.missing.isConfirmedBy(key, latest) {
			return nil, fmt.Errorf("keys of %s: %w", j.Issuer, cmp.Or(err, errKeyPending))
		}
		set = latest
	}
	switch {
	case proven:
		return j.admit(c, claims, time.Now())
	case !slices.ContainsFunc(set.verifiers, func(v verifier) bool { return slices.Contains(v.algs, token.alg) }):
		return nil, UnsupportedAlgorithm
	case token.kid == "" || set.has(token.kid):
		return nil, BadSignature
	}
	return nil, UnknownKey
}

// admit judges the claims of a token that the issuer has signed (RFC 7519 §4.1).
func (j *JWT) admit(c *Credentials, claims map[string]any, now time.Time) ([]string, error) {
	end := moment(claims["exp"])
	user := userName(claim(claims, j.User))
	audiences, _ := claims["aud"].([]any)
	issuer, _ := claims["iss"].(string)
	switch {
	case bare(issuer) != bare(j.Issuer):
		j.say("token of another issuer refused", "iss", claims["iss"], "wanted", j.Issuer)
		return nil, WrongIssuer
	case claims["aud"] != j.Audience && !slices.Contains(audiences, any(j.Audience)):
		j.say("token for another audience refused", "aud", claims["aud"], "wanted", j.Audience)
		return nil, WrongAudience
	case user == "":
		return nil, NoUserClaim
	case end.IsZero():
		return nil, NoExpiry
	case moment(claims["nbf"]).After(now.Add(clockSkew)), moment(claims["iat"]).After(now.Add(clockSkew)):
		return nil, NotYetValid
	case !now.Before(end.Add(clockSkew)):
		return nil, TokenExpired
	}
	c.endBy(end)
	return append([]string{user}, words(claim(claims, j.Roles))...), nil
}

// bare is an issuer without what some write and others do not, the same issuer in tokens and in his documents.
func bare(issuer string) string {
	return strings.TrimSuffix(strings.TrimPrefix(issuer, "https://"), "/")
}

// held is what has been fetched last. It is current unless it is time to fetch again.
func (j *JWT) held() (set *keySet, current bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.set, j.set != nil && (time.Since(j.got) < keysAge || time.Since(j.asked) < keysPause)
}

// keys gives the issuer's keys as they are now, or were a moment ago. When a fetch fails, it gives
// the error and the keys from before, if any: what the issuer said last holds.
func (j *JWT) keys(ctx context.Context) (*keySet, error) {
	j.mu.Lock()
	set, asked := j.set, j.asked
	j.mu.Unlock()
	if set != nil && time.Since(asked) < keysPause {
		return set, nil
	}
	if err := mayAsk(ctx); err != nil {
		return nil, err
	}
	_, err, _ := j.flight.Do("", func() (any, error) {
		number := j.missing.beginFetch()
		set, err := j.fetch(ctx, j.Keys)
		if err == nil {
			set.fetch = number
		}
		if err == nil && len(set.skipped) > 0 {
			j.say("keys of login server skipped", "issuer", j.Issuer, "used", len(set.verifiers), "skipped", len(set.skipped), "reason", set.skipReasons())
		}
		j.mu.Lock()
		defer j.mu.Unlock()
		j.asked = time.Now()
		if err == nil {
			j.missing.addWithdrawn(j.set, set)
			j.set, j.got = set, j.asked
		}
		return nil, err
	})
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.set, err
}

// fetch reads the key set at a URL, or that which the OpenID configuration there names.
func (j *JWT) fetch(ctx context.Context, from string) (*keySet, error) {
	text, err := j.get(ctx, from)
	if err != nil {
		return nil, err
	}
	var discovery struct {
		Keys json.RawMessage `json:"keys"`
		At   string          `json:"jwks_uri"`
	}
	if json.Unmarshal(text, &discovery) == nil && discovery.Keys == nil && discovery.At != "" {
		if strings.HasPrefix(from, "https:") && !strings.HasPrefix(discovery.At, "https:") {
			return nil, fmt.Errorf("%s points to keys at %s, where they could be tampered with in transit", from, discovery.At)
		}
		if text, err = j.get(ctx, discovery.At); err != nil {
			return nil, err
		}
	}
	return readKeys(text)
}

// KeepsTLS is the CheckRedirect of a client that fetches keys: they may have moved, but not to where anybody on the
// way could change them.
func KeepsTLS(r *http.Request, via []*http.Request) error {
	if len(via) > 5 || via[0].URL.Scheme == "https" && r.URL.Scheme != "https" {
		return http.ErrUseLastResponse
	}
	return nil
}

func (j *JWT) get(ctx context.Context, from string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return nil, err
	}
	res, err := j.Client.Do(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", from, res.Status)
	}
	return io.ReadAll(io.LimitReader(res.Body, maxKeys))
}

// maxSaid bounds what clients can have us say with tokens of one issuer.
const maxSaid = 16

// say tells the operator something once.
func (j *JWT) say(what string, about ...any) {
	if j.Logger == nil {
		return
	}
	key := fmt.Sprintln(append(about, what)...)
	j.mu.Lock()
	known := j.said[key] || len(j.said) >= maxSaid
	if !known {
		if j.said == nil {
			j.said = make(map[string]bool)
		}
		j.said[key] = true
	}
	j.mu.Unlock()
	if !known {
		j.Logger.Warn(what, about...)
	}
}
