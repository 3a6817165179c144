package auth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"slices"
	"sync"

	"github.com/lestrrat-go/jwx/v3/jws/jwsbb"
)

// A keySet has the keys of an issuer as they were fetched, and the tokens that they have proven: a
// client comes back with the same one for each WebSocket. Both are replaced together.
type keySet struct {
	fetch uint64 // number of the fetch that brought it; see [missingKeys]

	verifiers []verifier // immutable, as is skipped
	skipped   []string   // why other keys are not used

	mu    sync.Mutex
	known map[tokenHash]map[string]any // claims, which are never changed
}

type tokenHash [sha256.Size]byte

// Of tokens up to maxKnownBytes the last maxKnown are remembered. Beyond that an eighth is forgotten.
const (
	maxKnown      = 4096
	maxKnownBytes = 2048
)

// has reports whether the set has a key of that name, so that no newer set is needed.
func (s *keySet) has(kid string) bool {
	return kid != "" && slices.ContainsFunc(s.verifiers, func(v verifier) bool { return v.kid == kid })
}

// recall gives the claims of a token that was proven before.
func (s *keySet) recall(token tokenHash) (claims map[string]any, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	claims, ok = s.known[token]
	return claims, ok
}

// prove gives the claims of a token if one of the keys has signed it.
func (s *keySet) prove(text string, t *signedToken) (claims map[string]any, ok bool) {
	if !slices.ContainsFunc(s.verifiers, func(v verifier) bool { return v.verifies(t) }) {
		return nil, false
	}
	claims = readObject(t.claims)
	if len(text) > maxKnownBytes {
		return claims, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.known) >= maxKnown {
		for k := range s.known {
			if delete(s.known, k); len(s.known) <= maxKnown*7/8 {
				break
			}
		}
	}
	s.known[sha256.Sum256([]byte(text))] = claims
	return claims, true
}

// A verifier checks signatures with one key of an issuer.
type verifier struct {
	kid  string   // "" where the issuer gives his keys no names
	algs []string // for which the key is; never one of another kind of key
	key  any      // parsed
}

// algorithms are those of a key's kind (RFC 7518 §3.1, RFC 8037, RFC 9864).
func algorithms(key any) []string {
	switch key := key.(type) {
	case *rsa.PublicKey:
		return []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}
	case *ecdsa.PublicKey:
		return map[string][]string{"P-256": {"ES256"}, "P-384": {"ES384"}, "P-521": {"ES512"}}[key.Curve.Params().Name]
	case ed25519.PublicKey:
		return []string{"EdDSA", "Ed25519"}
	case []byte:
		return []string{"HS256", "HS384", "HS512"}
	}
	return nil
}

// verifies reports whether the holder of the key has signed t.
func (v *verifier) verifies(t *signedToken) bool {
	return (t.kid == "" || v.kid == "" || t.kid == v.kid) && slices.Contains(v.algs, t.alg) && jwsbb.Verify(v.key, t.alg, t.signed, t.signature) == nil
}
