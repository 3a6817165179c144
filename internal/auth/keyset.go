package auth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"slices"
	"strings"

	"github.com/lestrrat-go/jwx/v3/jws/jwsbb"
)

// A keySet holds an issuer's keys from one fetch, and caches the tokens that they have verified, since a client sends
// the same token for each WebSocket. Keys and cache are replaced together.
type keySet struct {
	fetch uint64 // number of the fetch that returned the set; see [missingKeys]

	verifiers []verifier // the usable keys; immutable
	skipped   []string   // why each unusable key was skipped; immutable

	verified boundedMap[grant] // verified tokens, by their hash
}

// has reports whether the set has a key with that key ID, so that no new fetch is needed.
func (s *keySet) has(kid string) bool {
	return kid != "" && slices.ContainsFunc(s.verifiers, func(v verifier) bool { return v.kid == kid })
}

// supports reports whether one of the keys is for that algorithm.
func (s *keySet) supports(alg string) bool {
	return slices.ContainsFunc(s.verifiers, func(v verifier) bool { return slices.Contains(v.algs, alg) })
}

// mayRotateTo reports whether a later key set could verify a token with that algorithm. An issuer of public keys is not
// expected to start publishing HMAC secrets.
func (s *keySet) mayRotateTo(alg string) bool {
	return s.supports(alg) || alg != "none" && !strings.HasPrefix(alg, "HS")
}

// verifies reports whether one of the keys has signed t.
func (s *keySet) verifies(t *signedToken) bool {
	return slices.ContainsFunc(s.verifiers, func(v verifier) bool { return v.verifies(t) })
}

func (s *keySet) remember(token digest, g *grant) *grant {
	return s.verified.add(token, g, g.size(), maxGrantBytes)
}

// A verifier checks signatures with one key of an issuer.
type verifier struct {
	kid  string   // the key ID; "" if the issuer assigns none
	algs []string // the algorithms that the key may be used with; always of the key's own type
	key  any      // the parsed key
}

// algorithms returns the signing algorithms for a key's type (RFC 7518 §3.1, RFC 8037, RFC 9864).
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
