package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"net/http"
	"strings"
	"testing"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jwk"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// keyOf is the one key of the set that i publishes, as fields.
func keyOf(t *testing.T, i *issuer) map[string]any {
	t.Helper()
	var set struct{ Keys []map[string]any }
	if err := json.Unmarshal(*i.set.Load(), &set); err != nil {
		t.Fatal(err)
	}
	return set.Keys[0]
}

func publish(t *testing.T, i *issuer, document any) {
	t.Helper()
	text, err := json.Marshal(document)
	if err != nil {
		t.Fatal(err)
	}
	i.set.Store(&text)
}

// Issuers publish their keys in many forms, and the tokens of all of them are good.
func TestKeysAsIssuersPublishThem(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	key := keyOf(t, i)
	var secret ecdsa.PrivateKey
	if err := jwk.Export(i.key, &secret); err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, secret.Public(), &secret)
	if err != nil {
		t.Fatal(err)
	}
	certificate := base64.StdEncoding.EncodeToString(der)
	with := func(fields map[string]any) map[string]any {
		k := make(map[string]any)
		for _, more := range []map[string]any{key, fields} {
			for name, v := range more {
				if k[name] = v; v == nil {
					delete(k, name)
				}
			}
		}
		return k
	}
	set := func(keys ...any) any { return map[string]any{"keys": keys} }
	for name, document := range map[string]any{
		"with certificates":           set(with(map[string]any{"x5c": []string{certificate}, "x5t": "0A1B", "x5t#S256": "x=", "use": "sig", "alg": "ES256"})),
		"by certificate alone":        set(map[string]any{"kid": "one", "x5c": []string{certificate}}),
		"certificates by name":        map[string]string{"other": "text", "one": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))},
		"without a name":              set(with(map[string]any{"kid": nil})),
		"with padding":                set(with(map[string]any{"x": key["x"].(string) + "="})),
		"with fields of other forms":  set(with(map[string]any{"x5c": "none", "x5t": 1, "exp": "never", "key_ops": "verify"})),
		"beside one for encryption":   set(with(map[string]any{"use": "enc"}), key),
		"beside one of a later type":  set(map[string]any{"kty": "AKP", "alg": "ML-DSA-44", "kid": "pq", "pub": "x"}, key),
		"beside one of another curve": set(with(map[string]any{"crv": "secp256k1", "kid": "bit"}), key),
		"beside one of another use":   set(with(map[string]any{"alg": "ECDH-ES", "kid": "dh"}), key),
		"beside what is no key":       set("key", nil, 1, key),
	} {
		publish(t, i, document)
		if _, err := i.module().Login(t.Context(), i.sign(t, nil)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	publish(t, i, set(key))
	marked := append([]byte("\xef\xbb\xbf"), *i.set.Load()...)
	i.set.Store(&marked)
	if _, err := i.module().Login(t.Context(), i.sign(t, nil)); err != nil {
		t.Errorf("with a byte order mark: %v", err)
	}
}

// What is not used of a key set is said once, and why nothing can be used.
func TestSkippedKeysAreSaid(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	key := keyOf(t, i)
	publish(t, i, map[string]any{"keys": []any{map[string]any{"kty": "AKP", "kid": "pq"}, map[string]any{"kty": "RSA", "use": "enc"}, key}})
	var said bytes.Buffer
	m := i.module()
	m.Logger = slog.New(slog.NewTextHandler(&said, nil))
	for range 2 {
		if _, err := m.Login(t.Context(), i.sign(t, nil)); err != nil {
			t.Fatal(err)
		}
		m.age(keysAge, keysAge)
	}
	text := said.String()
	if n := strings.Count(text, "\n"); n != 1 || !strings.Contains(text, "skipped=2") || !strings.Contains(text, `key pq: its type \"AKP\" is not supported; key 2: it is for \"enc\"`) {
		t.Errorf("%d lines: %s", n, text)
	}
	for document, want := range map[string]string{
		`{"keys":[{"kty":"AKP","kid":"pq"}]}`: `key pq: its type "AKP" is not supported`,
		`{"keys":[]}`:                         "the key set is empty",
		`{"error":"no such tenant"}`:          "no keys",
		`<!DOCTYPE html>`:                     "not a key set",
	} {
		b := []byte(document)
		i.set.Store(&b)
		if _, err := i.module().Login(t.Context(), i.sign(t, nil)); err == nil || errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", document, err, want)
		}
	}
}

// An issuer is one with a slash at its end and without. Why tokens of others are refused is said.
func TestIssuerAndAudience(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	for _, c := range []struct {
		issuer, iss string
		good        bool
	}{
		{"https://id.example/", "https://id.example", true}, {"https://id.example", "https://id.example/", true},
		{"https://accounts.example", "accounts.example", true}, {"https://id.example/a", "https://id.example/b", false},
		{"https://id.example", "http://id.example", false},
	} {
		var said bytes.Buffer
		m := i.module()
		m.Issuer, m.Logger = c.issuer, slog.New(slog.NewTextHandler(&said, nil))
		for range 2 {
			if _, err := m.Login(t.Context(), i.sign(t, map[string]any{"iss": c.iss})); (err == nil) != c.good {
				t.Errorf("%s of %s: %v", c.iss, c.issuer, err)
			}
		}
		if n := strings.Count(said.String(), "another issuer"); n != 0 == c.good || n > 1 {
			t.Errorf("%s of %s: said %q", c.iss, c.issuer, said.String())
		}
	}
	m := i.module()
	for n := range maxWarnings + 5 {
		m.Logger = slog.New(slog.DiscardHandler)
		_, _ = m.Login(t.Context(), i.sign(t, map[string]any{"aud": fmt.Sprint(n)}))
	}
	if len(m.warned) != maxWarnings {
		t.Errorf("%d things are said of tokens", len(m.warned))
	}
}

// The address may be that of the issuer's OpenID configuration, and may have moved.
func TestKeysByDiscovery(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	s := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/old" {
			http.Redirect(w, r, i.URL, http.StatusMovedPermanently)
			return
		}
		fmt.Fprintf(w, `{"issuer":"id","jwks_uri":"http://%s/old","id_token_signing_alg_values_supported":["ES256"]}`, r.Host)
	}))
	defer s.Close()
	m := i.module()
	m.Keys = s.URL + "/.well-known/openid-configuration"
	m.Client.CheckRedirect = KeepsTLS
	if _, err := m.Login(t.Context(), i.sign(t, nil)); err != nil {
		t.Error(err)
	}
}

// A key without a name may be replaced by another one, which tokens do not tell.
func TestUnnamedKeysRotate(t *testing.T) {
	i := newIssuer(t)
	m := i.module()
	for _, named := range []bool{false, true, false} {
		i.rotate(t, "x")
		key := keyOf(t, i)
		delete(key, "kid")
		publish(t, i, map[string]any{"keys": []any{key}})
		if !named {
			i.key.Remove(jwk.KeyIDKey)
		}
		m.age(0, keysPause)
		if _, err := m.Login(t.Context(), i.sign(t, nil)); err != nil {
			t.Errorf("token with a name %v: %v", named, err)
		}
	}
	if n := i.fetches.Load(); n != 3 {
		t.Errorf("%d fetches for 3 keys", n)
	}
}

func FuzzReadKeys(f *testing.F) {
	secret, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		f.Fatal(err)
	}
	i := newIssuer(f)
	i.use(f, "one", secret)
	f.Add(*i.set.Load())
	f.Add([]byte(`{"keys":[{"kty":"EC","crv":"P-256","x":"","y":"AA"},{"kty":"OKP","crv":"Ed25519","x":"AA"},{"kty":"oct","k":""},{"x5c":["AA"]},1]}`))
	f.Add([]byte(`{"a":"-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"}`))
	token, _ := parseToken(i.signAs(f, jwa.RS256(), nil).Token)
	f.Fuzz(func(t *testing.T, text []byte) {
		s, err := readKeys(text)
		if (err == nil) != (s != nil && len(s.verifiers) > 0) {
			t.Fatalf("%+v, %v", s, err)
		}
		if s != nil {
			s.verifies(&token)
		}
	})
}
