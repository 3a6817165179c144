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
	"strings"
	"sync"
	"sync/atomic"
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
	fetched atomic.Pointer[keyState] // stored only within flight
	missing missingKeys

	mu   sync.Mutex // guards said
	said map[string]bool
}

// A keyState is the outcome of the fetches so far.
type keyState struct {
	set   *keySet   // nil before the first success
	got   time.Time // when set was fetched
	asked time.Time // the latest attempt
}

func (j *JWT) state() keyState {
	if s := j.fetched.Load(); s != nil {
		return *s
	}
	return keyState{}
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
	hash := sha256.Sum256([]byte(c.Token))
	set, current := j.held()
	if current {
		if g := set.known.get(hash); g != nil {
			return g.admit(c, time.Now())
		}
	}
	token, ok := parseToken(c.Token)
	if !ok {
		return nil, MalformedToken
	}
	proven := current && set.verifies(&token)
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
			proven = latest.verifies(&token)
		}
		if !proven && !latest.has(token.kid) && latest.mayRotateTo(token.alg) && !j.missing.isConfirmedBy(key, latest) {
			return nil, fmt.Errorf("keys of %s: %w", j.Issuer, cmp.Or(err, errKeyPending))
		}
		set = latest
	}
	switch {
	case proven:
		return set.remember(hash, j.grantOf(readObject(token.claims))).admit(c, time.Now())
	case !set.supports(token.alg):
		return nil, UnsupportedAlgorithm
	case token.kid == "" || set.has(token.kid):
		return nil, BadSignature
	}
	return nil, UnknownKey
}

// bare is an issuer without what some write and others do not, the same issuer in tokens and in his documents.
func bare(issuer string) string {
	return strings.TrimSuffix(strings.TrimPrefix(issuer, "https://"), "/")
}

// held is what has been fetched last. It is current unless it is time to fetch again.
func (j *JWT) held() (set *keySet, current bool) {
	s := j.state()
	return s.set, s.set != nil && (time.Since(s.got) < keysAge || time.Since(s.asked) < keysPause)
}

// keys gives the issuer's keys as they are now, or were a moment ago. When a fetch fails, it gives
// the error and the keys from before, if any: what the issuer said last holds.
func (j *JWT) keys(ctx context.Context) (*keySet, error) {
	if s := j.state(); s.set != nil && time.Since(s.asked) < keysPause {
		return s.set, nil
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
		s := j.state()
		s.asked = time.Now()
		if err == nil {
			j.missing.addWithdrawn(s.set, set)
			s.set, s.got = set, s.asked
		}
		j.fetched.Store(&s)
		return nil, err
	})
	return j.state().set, err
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
