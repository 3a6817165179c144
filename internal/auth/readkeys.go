package auth

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lestrrat-go/jwx/v3/jwk"
)

// A publicKey is a JSON Web Key (RFC 7517 §4). Other members of the object are ignored, whatever their type.
type publicKey struct {
	Type string          `json:"kty"`
	Use  string          `json:"use,omitempty"`
	Alg  string          `json:"alg,omitempty"`
	ID   string          `json:"kid,omitempty"`
	Crv  string          `json:"crv,omitempty"`
	X    string          `json:"x,omitempty"`
	Y    string          `json:"y,omitempty"`
	N    string          `json:"n,omitempty"`
	E    string          `json:"e,omitempty"`
	K    string          `json:"k,omitempty"`
	X5C  json.RawMessage `json:"x5c,omitempty"`
}

// readKeys parses a key set, and skips keys that are not for signatures (RFC 7517 §5). It also accepts a map from key
// id to certificate, which some issuers serve instead.
func readKeys(text []byte) (*keySet, error) {
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, fmt.Errorf("it is not a key set: %w", err)
	}
	s := new(keySet)
	list, err := keysIn(fields)
	if err != nil {
		return nil, err
	}
	for i, text := range list {
		v, err := newVerifier(text)
		if err == nil {
			s.verifiers = append(s.verifiers, v)
		} else {
			s.skipped = append(s.skipped, fmt.Sprintf("key %s: %v", cmp.Or(v.kid, fmt.Sprint(i+1)), err))
		}
	}
	switch {
	case len(list) == 0:
		return nil, errors.New("the key set is empty")
	case len(s.verifiers) == 0:
		return nil, fmt.Errorf("the key set has no supported signing key: %s", s.skipReasons())
	}
	return s, nil
}

// skipReasons explains why the first few skipped keys were skipped.
func (s *keySet) skipReasons() string {
	const maxShown = 5
	text := strings.Join(s.skipped[:min(len(s.skipped), maxShown)], "; ")
	if more := len(s.skipped) - maxShown; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// keysIn returns the keys in a document.
func keysIn(fields map[string]json.RawMessage) (list []json.RawMessage, err error) {
	if keys, ok := fields["keys"]; ok {
		if err := json.Unmarshal(keys, &list); err != nil {
			return nil, fmt.Errorf("the keys of the set are not a list: %w", err)
		}
		return list, nil
	}
	for id, value := range fields {
		var text string
		if json.Unmarshal(value, &text) != nil {
			continue
		}
		if block, _ := pem.Decode([]byte(text)); block != nil {
			key, err := json.Marshal(map[string]any{"kid": id, "x5c": [][]byte{block.Bytes}})
			if err != nil {
				return nil, err
			}
			list = append(list, key)
		}
	}
	if len(list) == 0 {
		return nil, errors.New("it is not a key set: it has no keys")
	}
	return list, nil
}

// newVerifier parses a key. On error, which is the reason to skip the key, only v.kid is set.
func newVerifier(text []byte) (v verifier, err error) {
	var k publicKey
	if err := json.Unmarshal(text, &k); err != nil {
		return v, err
	}
	v.kid = k.ID
	if k.Use != "" && k.Use != "sig" {
		return v, fmt.Errorf("it is for %q", k.Use)
	}
	v.key, err = k.parse()
	if err != nil {
		return v, err
	}
	v.algs = algorithms(v.key)
	if k.Alg != "" {
		v.algs = slices.DeleteFunc(v.algs, func(a string) bool { return a != k.Alg })
	}
	if len(v.algs) == 0 {
		return v, fmt.Errorf("its algorithm %q is not supported", cmp.Or(k.Alg, k.Crv, k.Type))
	}
	return v, nil
}

// parse returns the key, or the key of its certificate if it has no parameters of its own.
func (k *publicKey) parse() (key any, err error) {
	switch k.Type {
	case "RSA", "EC", "OKP", "oct":
	case "":
	default:
		return nil, fmt.Errorf("its type %q is not supported", k.Type)
	}
	var chain [][]byte // json.Unmarshal decodes the base64 certificates of x5c (RFC 7517 §4.7)
	if k.N+k.X+k.K == "" && json.Unmarshal(k.X5C, &chain) == nil && len(chain) > 0 {
		c, err := x509.ParseCertificate(chain[0])
		if err != nil {
			return nil, fmt.Errorf("its certificate: %w", err)
		}
		return c.PublicKey, nil
	}
	plain, err := json.Marshal(publicKey{Type: k.Type, Crv: k.Crv, X: k.X, Y: k.Y, N: k.N, E: k.E, K: k.K})
	if err != nil {
		return nil, err
	}
	parsed, err := jwk.ParseKey(plain)
	if err != nil {
		return nil, err
	}
	err = jwk.Export(parsed, &key)
	return key, err
}
