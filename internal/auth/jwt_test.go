package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jwk"
	"github.com/lestrrat-go/jwx/v3/jws"
	"github.com/lestrrat-go/jwx/v3/jwt"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// An issuer signs tokens and publishes its latest key.
type issuer struct {
	*httptest.Server
	key     jwk.Key
	set     atomic.Pointer[[]byte] // nil: the server is out of order
	fetches atomic.Int32
}

func newIssuer(t testing.TB) *issuer {
	i := new(issuer)
	i.Server = freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		i.fetches.Add(1)
		if set := i.set.Load(); set != nil {
			w.Write(*set)
		} else {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(i.Close)
	return i
}

// rotate takes a new key into use.
func (i *issuer) rotate(t testing.TB, kid string) {
	t.Helper()
	secret, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	i.use(t, kid, secret)
}

func (i *issuer) use(t testing.TB, kid string, secret any) {
	t.Helper()
	var err error
	if i.key, err = jwk.Import(secret); err != nil {
		t.Fatal(err)
	}
	i.key.Set(jwk.KeyIDKey, kid)
	public, err := i.key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(map[string]any{"keys": []any{public}})
	if err != nil {
		t.Fatal(err)
	}
	i.set.Store(&text)
}

// sign makes credentials of a token that is good but for the given claims; nil
// leaves one out.
func (i *issuer) sign(t testing.TB, claims map[string]any) *Credentials {
	t.Helper()
	return i.signAs(t, jwa.ES256(), claims)
}

func (i *issuer) signAs(t testing.TB, alg jwa.SignatureAlgorithm, claims map[string]any) *Credentials {
	t.Helper()
	token := jwt.New()
	for name, v := range map[string]any{"iss": "id", "aud": []string{"other", "gateway"}, "sub": "joe", "exp": time.Now().Add(time.Hour)} {
		token.Set(name, v)
	}
	for name, v := range claims {
		if v == nil {
			token.Remove(name)
		} else if err := token.Set(name, v); err != nil {
			t.Fatal(err)
		}
	}
	text, err := jwt.Sign(token, jwt.WithKey(alg, i.key))
	if err != nil {
		t.Fatal(err)
	}
	return &Credentials{Scheme: Bearer, Token: string(text)}
}

func (i *issuer) module() *JWT {
	return &JWT{Keys: i.URL, Issuer: "id", Audience: "gateway", User: "sub", Roles: "roles", Client: i.Client()}
}

func TestJWT(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	ago := time.Now().Add(-time.Hour)
	for _, c := range []struct {
		name   string
		claims map[string]any
		roles  string
		want   []string // nil: refused
	}{
		{"plain", nil, "roles", []string{"joe"}},
		{"list", map[string]any{"roles": []string{"a", "b c"}}, "roles", []string{"joe", "a", "b c"}},
		{"words", map[string]any{"scope": "a b"}, "scope", []string{"joe", "a", "b"}},
		{"inside", map[string]any{"realm_access": map[string]any{"roles": []string{"a"}}}, "realm_access.roles", []string{"joe", "a"}},
		{"name with points", map[string]any{"https://x.example/roles": []string{"a"}}, "https://x.example/roles", []string{"joe", "a"}},
		{"numbers", map[string]any{"roles": []any{1, "a"}}, "roles", []string{"joe", "a"}},
		{"name with a blank", map[string]any{"sub": "joe doe"}, "roles", []string{"joe doe"}},
		{"expired", map[string]any{"exp": ago}, "roles", nil},
		{"without end", map[string]any{"exp": nil}, "roles", nil},
		{"of the future", map[string]any{"nbf": time.Now().Add(time.Hour)}, "roles", nil},
		{"other issuer", map[string]any{"iss": "di"}, "roles", nil},
		{"other audience", map[string]any{"aud": []string{"other"}}, "roles", nil},
		{"of nobody", map[string]any{"sub": nil}, "roles", nil},
	} {
		m := i.module()
		m.Roles = c.roles
		credentials := i.sign(t, c.claims)
		got, err := m.Login(t.Context(), credentials)
		if !slices.Equal(got, c.want) || (err == nil) != (c.want != nil) || err != nil && !errors.Is(err, ErrRefused) || errors.Is(err, TokenExpired) != (c.name == "expired") {
			t.Errorf("%s: got %q, %v, want %q", c.name, got, err, c.want)
		}
		if err == nil && !credentials.Expires.After(time.Now()) {
			t.Errorf("%s: expires %v", c.name, credentials.Expires)
		}
	}
}

func TestForgedJWT(t *testing.T) {
	i, forger := newIssuer(t), newIssuer(t)
	i.rotate(t, "one")
	forger.rotate(t, "one")
	good := i.sign(t, nil).Token
	for name, token := range map[string]string{
		"other key": forger.sign(t, nil).Token, "cut": good[:len(good)-9], "nothing": "", "words": "a.b.c",
		"unsigned": "eyJhbGciOiJub25lIn0.eyJpc3MiOiJpZCIsImF1ZCI6ImdhdGV3YXkiLCJzdWIiOiJqb2UiLCJleHAiOjQxMDI0NDQ4MDB9.",
	} {
		if got, err := i.module().Login(t.Context(), &Credentials{Scheme: Bearer, Token: token}); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestJWTKeysRotate(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	m := i.module()
	old := i.sign(t, nil)
	enters := func(c *Credentials) bool {
		_, err := m.Login(t.Context(), c)
		return err == nil
	}
	pass := func(d time.Duration) { m.age(d, d) }
	for range 2 {
		if !enters(old) || i.fetches.Load() != 1 {
			t.Fatalf("a good token is refused, or %d fetches for one key", i.fetches.Load())
		}
	}
	i.rotate(t, "two")
	if enters(i.sign(t, nil)) || i.fetches.Load() != 1 {
		t.Fatal("keys are fetched for every unknown name")
	}
	if pass(keysPause); !enters(i.sign(t, nil)) {
		t.Error("a new key is not found")
	}
	if enters(old) {
		t.Error("a withdrawn key is good")
	}
	i.set.Store(nil)
	if pass(keysAge); !enters(i.sign(t, nil)) || i.fetches.Load() < 3 {
		t.Error("known keys are forgotten when the issuer is out of order")
	}
	if _, err := i.module().Login(t.Context(), old); err == nil || errors.Is(err, ErrRefused) {
		t.Errorf("no keys at all: %v", err)
	}
}

// The issuer's public key is no secret: as that of an HMAC it signs nothing. Neither does
// a key that the token brings along.
func TestJWTWithKeyOfItsOwn(t *testing.T) {
	i, forger := newIssuer(t), newIssuer(t)
	i.rotate(t, "one")
	forger.rotate(t, "one")
	own, err := forger.key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	head := jws.NewHeaders()
	head.Set(jws.JWKKey, own)
	head.Set(jws.JWKSetURLKey, forger.URL)
	same := jws.NewHeaders()
	same.Set(jws.KeyIDKey, "one")
	token, err := jwt.Parse([]byte(i.sign(t, nil).Token), jwt.WithVerify(false))
	if err != nil {
		t.Fatal(err)
	}
	for name, with := range map[string]jwt.SignOption{
		"public key as a secret": jwt.WithKey(jwa.HS256(), *i.set.Load(), jws.WithProtectedHeaders(same)),
		"key in the token":       jwt.WithKey(jwa.ES256(), forger.key, jws.WithProtectedHeaders(head)),
	} {
		text, err := jwt.Sign(token, with)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := i.module().Login(t.Context(), &Credentials{Scheme: Bearer, Token: string(text)}); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

// A login by token costs little more than its signature.
func BenchmarkJWT(b *testing.B) {
	slow, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		b.Fatal(err)
	}
	quick, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		alg    jwa.SignatureAlgorithm
		secret any
	}{{"RS256", jwa.RS256(), slow}, {"ES256", jwa.ES256(), quick}, {"again", jwa.ES256(), quick}} {
		b.Run(c.name, func(b *testing.B) {
			alg, secret, again := c.alg, c.secret, c.name == "again"
			i := newIssuer(b)
			i.use(b, "one", secret)
			m, claims := i.module(), map[string]any{"iat": time.Now(), "jti": "f9a2", "roles": []string{"trader", "reader"}, "email": "joe@example.com"}
			tokens := make([]*Credentials, 64)
			for n := range tokens {
				claims["jti"] = strconv.Itoa(n)
				tokens[n] = i.signAs(b, alg, claims)
			}
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				if set := m.state().set; !again && set != nil {
					set.verified = boundedMap[grant]{}
				}
				if _, err := m.Login(b.Context(), tokens[n%len(tokens)]); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// A set may have keys that are not for us, and a token need not name its key (RFC 7517 §5, RFC 7515
// §4.1.4).
func TestKeysThatFit(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "old")
	old := *i.set.Load()
	i.rotate(t, "new")
	own := strings.TrimSuffix(strings.TrimPrefix(string(*i.set.Load()), `{"keys":[`), "]}")
	text := []byte(`{"keys":[{"kty":"tomorrow","kid":"new"},{"kty":"EC","crv":"P-256"},` + strings.TrimSuffix(strings.TrimPrefix(string(old), `{"keys":[`), "]}") + "," + own + "]}")
	i.set.Store(&text)
	named := i.sign(t, nil)
	i.key.Remove(jwk.KeyIDKey)
	for name, c := range map[string]*Credentials{"named": named, "unnamed": i.sign(t, nil)} {
		if got, err := i.module().Login(t.Context(), c); err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	text = []byte(strings.Replace(`{"keys":[`+own+"]}", `"kty"`, `"use":"enc","kty"`, 1))
	i.set.Store(&text)
	if got, err := i.module().Login(t.Context(), named); err == nil || errors.Is(err, ErrRefused) {
		t.Errorf("a key for encryption alone: %q, %v", got, err)
	}
}

// What an issuer signs is read to the letter: names by their case, an audience as a whole, and nothing
// is believed that has to be understood and is not.
func TestClaimsToTheLetter(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	head := jws.NewHeaders()
	head.Set("crit", []string{"x"})
	head.Set("x", 1)
	for name, c := range map[string]struct {
		claims string
		want   []string
	}{
		"a name in capitals":     {`{"iss":"id","aud":"gateway","exp":4102444800,"sub":"joe","Sub":"admin","SUB":"admin"}`, []string{"joe"}},
		"an audience with blank": {`{"iss":"id","aud":"other gateway","exp":4102444800,"sub":"joe"}`, nil},
		"extended":               {`{"iss":"id","aud":"gateway","exp":4102444800,"sub":"joe"}`, nil},
		"no object":              {`["id"]`, nil},
	} {
		options := []jws.SignOption{jws.WithKey(jwa.ES256(), i.key)}
		if name == "extended" {
			options = []jws.SignOption{jws.WithKey(jwa.ES256(), i.key, jws.WithProtectedHeaders(head))}
		}
		text, err := jws.Sign([]byte(c.claims), options...)
		if err != nil {
			t.Fatal(err)
		}
		m := i.module()
		for range 2 { // the second time it is known
			if got, err := m.Login(t.Context(), &Credentials{Scheme: Bearer, Token: string(text)}); !slices.Equal(got, c.want) || (err == nil) != (c.want != nil) {
				t.Errorf("%s: %q, %v, want %q", name, got, err, c.want)
			}
		}
	}
}

// A token that was good before is judged anew each time, and forgotten with the keys.
func TestKnownTokenEnds(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	m := i.module()
	c := i.sign(t, map[string]any{"exp": time.Now().Add(time.Second - clockSkew)})
	if _, err := m.Login(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	set := m.state().set
	if _, err := set.verified.get(sha256.Sum256([]byte(c.Token))).admit(c, time.Now().Add(2*time.Second)); !errors.Is(err, TokenExpired) {
		t.Errorf("after its end: %v", err)
	}
	for n := range maxGrantBytes/minGrantBytes + 10 {
		set.remember(digest{byte(n), byte(n >> 8)}, new(grant))
	}
	if _, err := m.Login(t.Context(), i.sign(t, nil)); err != nil || set.verified.weight > maxGrantBytes {
		t.Errorf("%v, %d bytes known", err, set.verified.weight)
	}
}

// Where nobody may wait, a check tells that it would have to.
func TestCheckAtOnce(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	r := Realm{Scheme: Bearer, Modules: []Module{{Required, i.module()}}}
	header := []byte("Bearer " + i.sign(t, nil).Token)
	for _, want := range []Status{Later, OK} {
		if got := r.Check(AtOnce(t.Context()), Client{}, header, nil); got.Status != want {
			t.Errorf("got %+v, want %d", got, want)
		}
		r.Check(t.Context(), Client{}, header, nil) // fetches the keys
	}
	users := demoUsers(t)
	for _, asks := range []Login{&Remote{}, &LDAP{}} {
		r := Realm{Modules: []Module{{Sufficient, users}, {Sufficient, asks}}, Failures: &Failures{OfUser: 1}}
		for pair, want := range map[string]Status{"joe:welcome": OK, "ann:guess": Later} {
			for range 3 {
				if got := r.Check(AtOnce(t.Context()), Client{}, basicHeader(pair), nil); got.Status != want {
					t.Errorf("%T, %s: %+v, want %d", asks, pair, got, want)
				}
			}
		}
	}
}

// No other text than that of a good token opens a realm.
func FuzzJWT(f *testing.F) {
	i := newIssuer(f)
	i.rotate(f, "one")
	m, good := i.module(), i.sign(f, nil).Token
	f.Add(good)
	f.Add("eyJhbGciOiJub25lIn0.e30.")
	f.Add(good + ".")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := m.Login(t.Context(), &Credentials{Scheme: Bearer, Token: text}); (err == nil) != (text == good) {
			t.Errorf("%q: %v", text, err)
		}
	})
}

// Every kind of key signs by its own algorithms, and by no others than its issuer says.
func TestKindsOfKeys(t *testing.T) {
	slow, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	long, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	_, edwards, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		secret   any
		said, by jwa.SignatureAlgorithm // said is in the key set
		good     bool
	}{
		{slow, jwa.EmptySignatureAlgorithm(), jwa.RS256(), true}, {slow, jwa.EmptySignatureAlgorithm(), jwa.PS512(), true},
		{slow, jwa.RS256(), jwa.RS256(), true}, {slow, jwa.RS256(), jwa.PS256(), false},
		{long, jwa.EmptySignatureAlgorithm(), jwa.ES384(), true}, {edwards, jwa.EmptySignatureAlgorithm(), jwa.EdDSA(), true},
		{bytes.Repeat([]byte("k"), 64), jwa.EmptySignatureAlgorithm(), jwa.HS512(), true},
	} {
		i := newIssuer(t)
		i.use(t, "one", c.secret)
		if c.said != jwa.EmptySignatureAlgorithm() {
			text := bytes.Replace(*i.set.Load(), []byte(`"kty"`), []byte(`"alg":"`+c.said.String()+`","kty"`), 1)
			i.set.Store(&text)
		}
		if _, err := i.module().Login(t.Context(), i.signAs(t, c.by, nil)); (err == nil) != c.good {
			t.Errorf("%T said to be for %q, token by %s: %v", c.secret, c.said, c.by, err)
		}
	}
}
