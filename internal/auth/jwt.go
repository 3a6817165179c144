package auth

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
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

// A JWT is the login module of type jwt. It accepts a token that the issuer has signed for this audience and that has
// not expired. The issuer's keys are fetched when first needed, and again when a token names an unknown key. Such a
// token is refused only if the key is still missing in a fetch that began after the key was first seen.
type JWT struct {
	Keys string // URL of the issuer's key set (RFC 7517 §5), or of its OpenID configuration
	// File, unless nil, returns the current keys of a file. They take the place of Keys, and nothing is fetched.
	File func() *FileKeys

	Issuer   string // the required value of the claim iss; "" for any
	Audience string // the required value of the claim aud; "" if tokens must have none (RFC 7519 §4.1.3)
	User     string // the claim that holds the user's name
	// Roles is the claim that holds the user's roles, as a list or a space-separated string. Dots select nested claims,
	// as in realm_access.roles.
	Roles  string
	Claims []string     // the claims that a login passes on, named as for Roles
	Client *http.Client // fetches the keys; its timeout applies
	Logger *slog.Logger // nil discards log lines
	// Last, unless nil, holds the last successful fetch from Keys, and is shared with other modules that have this URL.
	// Roots then returns the CAs that Client trusts now, or nil for the system's.
	Last  *atomic.Pointer[FetchedKeys]
	Roots func() *x509.CertPool

	flight  singleflight.Group
	fetched atomic.Pointer[keyState] // written only inside a call of flight, so by one goroutine at a time
	missing missingKeys

	mu     sync.Mutex // guards warned
	warned map[string]bool
}

// A keyState is the outcome of the fetches so far.
type keyState struct {
	set         *keySet   // nil before the first success
	fetchedAt   time.Time // when set was fetched
	attemptedAt time.Time // when the latest fetch ended, even if it failed
}

func (j *JWT) state() keyState {
	if s := j.fetched.Load(); s != nil {
		return *s
	}
	return keyState{}
}

const (
	keysAge        = 15 * time.Minute // how long keys are cached, and so how long a withdrawn key stays valid
	keysPause      = 10 * time.Second // minimum time between fetches, even if tokens name unknown keys
	maxKeySetBytes = 1 << 20          // maximum size of a key set, in bytes
	clockSkew      = 30 * time.Second // tolerated difference between the issuer's clock and ours
)

// Login implements [Login].
func (j *JWT) Login(ctx context.Context, c *Credentials) ([]string, error) {
	if c.Scheme.basic() {
		return nil, ErrRefused
	}
	hash := sha256.Sum256([]byte(c.Token))
	set, current := j.cachedKeys()
	if current {
		if g := set.verified.get(hash); g != nil {
			return g.admit(c, time.Now())
		}
	}
	token, ok := parseToken(c.Token)
	if !ok {
		return nil, MalformedToken
	}
	verified := current && set.verifies(&token)
	if !verified && j.File == nil && !(current && set.has(token.kid)) {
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
			verified = latest.verifies(&token)
		}
		if !verified && !latest.has(token.kid) && latest.mayRotateTo(token.alg) && !j.missing.isConfirmedBy(key, latest) {
			return nil, fmt.Errorf("keys of %s: %w", j.Issuer, cmp.Or(err, errKeyPending))
		}
		set = latest
	}
	switch {
	case verified:
		return set.remember(hash, j.grantOf(token.claims)).admit(c, time.Now())
	case !set.supports(token.alg):
		return nil, UnsupportedAlgorithm
	case token.kid == "" || set.has(token.kid):
		return nil, BadSignature
	}
	return nil, UnknownKey
}

// normalizeIssuer returns an issuer without "https://" and a trailing slash, which issuers use inconsistently between
// their tokens and their documents.
func normalizeIssuer(issuer string) string {
	return strings.TrimSuffix(strings.TrimPrefix(issuer, "https://"), "/")
}

// cachedKeys returns the cached key set. current is false if there is none, or if it is time to fetch it again.
func (j *JWT) cachedKeys() (set *keySet, current bool) {
	if j.File != nil {
		return j.File().set, true
	}
	s := j.state()
	return s.set, s.set != nil && (time.Since(s.fetchedAt) < keysAge || time.Since(s.attemptedAt) < keysPause)
}

// keys fetches the issuer's keys, unless a fetch was made within keysPause. If the fetch fails, it returns the error
// together with the previous keys, if any, which stay valid.
func (j *JWT) keys(ctx context.Context) (*keySet, error) {
	if s := j.state(); s.set != nil && time.Since(s.attemptedAt) < keysPause {
		return s.set, nil
	}
	if err := mayAsk(ctx); err != nil {
		return nil, err
	}
	_, err, _ := j.flight.Do("", func() (any, error) {
		number := j.missing.beginFetch()
		set, fetched, err := j.fetch(ctx)
		if err == nil {
			set.fetch = number
		}
		if err == nil && len(set.skipped) > 0 {
			j.warnOnce("keys of login server skipped", "issuer", j.Issuer, "used", len(set.verifiers), "skipped", len(set.skipped), "reason", set.skipReasons())
		}
		s := j.state()
		s.attemptedAt = time.Now()
		if err == nil {
			j.missing.addWithdrawn(s.set, set)
			s.set, s.fetchedAt = set, s.attemptedAt
			if j.Last != nil {
				j.Last.Store(fetched)
			}
		} else {
			j.fallBack(&s)
		}
		j.fetched.Store(&s)
		return nil, err
	})
	return j.state().set, err
}

// fetch reads the key set at j.Keys. If the URL has an OpenID configuration, it reads the key set that the configuration
// names.
func (j *JWT) fetch(ctx context.Context) (*keySet, *FetchedKeys, error) {
	f := &FetchedKeys{At: time.Now()}
	if err := j.get(ctx, j.Keys, f); err != nil {
		return nil, nil, err
	}
	var discovery struct {
		Keys json.RawMessage `json:"keys"`
		At   string          `json:"jwks_uri"`
	}
	if json.Unmarshal(f.Text, &discovery) == nil && discovery.Keys == nil && discovery.At != "" {
		if strings.HasPrefix(j.Keys, "https:") && !strings.HasPrefix(discovery.At, "https:") {
			return nil, nil, fmt.Errorf("%s points to keys at %s, where they could be tampered with in transit", j.Keys, discovery.At)
		}
		if err := j.get(ctx, discovery.At, f); err != nil {
			return nil, nil, err
		}
	}
	set, err := readKeys(f.Text)
	return set, f, err
}

// KeepsTLS is the CheckRedirect of a client that fetches keys. It follows up to five redirects, but none from https to
// http, where the keys could be tampered with.
func KeepsTLS(r *http.Request, via []*http.Request) error {
	if len(via) > 5 || via[0].URL.Scheme == "https" && r.URL.Scheme != "https" {
		return http.ErrUseLastResponse
	}
	return nil
}

// get replaces f.Text with the document at a URL.
func (j *JWT) get(ctx context.Context, from string, f *FetchedKeys) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return err
	}
	res, err := j.Client.Do(r)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s returned %s", from, res.Status)
	}
	f.addChains(res)
	f.Text, err = io.ReadAll(io.LimitReader(res.Body, maxKeySetBytes))
	return err
}

// maxWarnings bounds the distinct warnings that clients' tokens can cause for one issuer.
const maxWarnings = 16

// warnOnce logs a warning, once for each distinct message and attributes.
func (j *JWT) warnOnce(what string, about ...any) {
	if j.Logger == nil {
		return
	}
	key := fmt.Sprintln(append(about, what)...)
	j.mu.Lock()
	known := j.warned[key] || len(j.warned) >= maxWarnings
	if !known {
		if j.warned == nil {
			j.warned = make(map[string]bool)
		}
		j.warned[key] = true
	}
	j.mu.Unlock()
	if !known {
		j.Logger.Warn(what, about...)
	}
}
