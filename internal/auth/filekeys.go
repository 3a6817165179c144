package auth

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/lestrrat-go/jwx/v3/jwk"
)

// FileKeys are the keys in one version of a file. They cache the tokens that they have verified, so they belong to one
// [JWT]. No error of their constructors quotes a secret.
type FileKeys struct{ set *keySet }

// Skipped explains which keys of the file are not used, or returns "".
func (k *FileKeys) Skipped() string { return k.set.skipReasons() }

// minSecretBytes is the least length of an HMAC key (RFC 7518 §3.2). Anybody who has a token can guess a shorter one offline.
const minSecretBytes = 32

const secretRemedy = "make one with 'openssl rand -hex 32', and give it to the issuer too"

// ReadKeySet parses the text of a file with a JWKS or a single JWK.
func ReadKeySet(file string, text []byte) (*FileKeys, error) {
	var fields map[string]json.RawMessage
	err := json.Unmarshal(text, &fields)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		before := bytes.TrimRight(text[:min(int(syntax.Offset), len(text))], "\n")
		return nil, fmt.Errorf("%s:%d: the JSON is malformed or incomplete; copy the key set again", file, 1+bytes.Count(before, []byte("\n")))
	}
	if fields["kty"] != nil {
		text = fmt.Appendf(nil, `{"keys":[%s]}`, text)
	}
	set, err := readKeys(text)
	if err != nil {
		return nil, fmt.Errorf(`%s: %w; it needs signing keys in the form {"keys":[...]}`, file, err)
	}
	for _, v := range set.verifiers {
		if secret, ok := v.key.([]byte); ok && len(secret) < minSecretBytes {
			return nil, fmt.Errorf("%s: the secret key %q has %d bytes, and HMAC needs at least %d; replace it with a longer one", file, v.kid, len(secret), minSecretBytes)
		}
	}
	return &FileKeys{set}, nil
}

// NewPublicKeys returns the keys of a PEM file. They have no IDs, so each is tried whatever ID a token names.
func NewPublicKeys(file string, keys []crypto.PublicKey) (*FileKeys, error) {
	set := new(keySet)
	for i, key := range keys {
		_, err := jwk.Import(key) // jwx validates it as it does the keys of a JWKS.
		v := verifier{key: key, algs: algorithms(key)}
		if _, isSecret := key.([]byte); err == nil && (isSecret || len(v.algs) == 0) {
			err = errors.New("its type is not supported")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: key %d cannot verify tokens: %w; use RSA with at least 2048 bits, P-256, P-384, P-521 or Ed25519", file, i+1, err)
		}
		set.verifiers = append(set.verifiers, v)
	}
	return &FileKeys{set}, nil
}

// ReadSecrets parses the text of a file with one HMAC secret on each line. White space around a secret is not part of it.
func ReadSecrets(file string, text []byte) (*FileKeys, error) {
	whole := strings.TrimSpace(string(text))
	if isKeyEncoding(whole) {
		return nil, fmt.Errorf("%s: it holds a key in PEM, JSON or another key format, and whoever knows a public key could sign tokens with it as the secret; name a PEM file or a JWKS in <key-file>", file)
	}
	set, number, hasSeveral := new(keySet), 0, strings.Contains(whole, "\n")
	for line := range strings.Lines(string(text)) {
		number++
		switch secret := strings.TrimSpace(line); {
		case secret == "":
		case strings.ContainsFunc(secret, unicode.IsControl):
			return nil, fmt.Errorf("%s:%d: the secret has a control character; write it as text, or put a binary key into a JWKS and name that in <key-file>", file, number)
		case hasSeveral && (secret[0] == '#' || strings.ContainsFunc(secret, unicode.IsSpace)):
			return nil, fmt.Errorf("%s:%d: the line looks like a comment, which would be a secret that others can guess; remove it, since each line is a secret", file, number)
		case len(secret) < minSecretBytes && hasSeveral:
			return nil, fmt.Errorf("%s:%d: each line is a secret, and this one has %d bytes where HMAC needs at least %d; join the lines of a wrapped secret, or %s", file, number, len(secret), minSecretBytes, secretRemedy)
		case len(secret) < minSecretBytes:
			return nil, fmt.Errorf("%s:%d: the secret has %d bytes, and HMAC needs at least %d; %s", file, number, len(secret), minSecretBytes, secretRemedy)
		default:
			key := []byte(secret)
			set.verifiers = append(set.verifiers, verifier{key: key, algs: algorithms(key)})
		}
	}
	if len(set.verifiers) == 0 {
		return nil, fmt.Errorf("%s: it is empty; write the issuer's secret into it, or %s", file, secretRemedy)
	}
	return &FileKeys{set}, nil
}

// isKeyEncoding reports whether text has the form in which public keys are published, even if it is damaged: PEM, JSON,
// OpenSSH's, or the bare base64 of a key or a certificate.
func isKeyEncoding(text string) bool {
	for _, mark := range []string{"--BEGIN ", "--END ", `"kty"`, `"keys"`, "ssh-rsa ", "ssh-ed25519 ", "ecdsa-sha2-"} {
		if strings.Contains(text, mark) {
			return true
		}
	}
	der, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(text), ""), "="))
	if err != nil {
		return false
	}
	_, notPKIX := x509.ParsePKIXPublicKey(der)
	_, notPKCS1 := x509.ParsePKCS1PublicKey(der)
	_, notCertificate := x509.ParseCertificate(der)
	return notPKIX == nil || notPKCS1 == nil || notCertificate == nil
}
