package check

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jwk"
	"github.com/lestrrat-go/jwx/v3/jws"
	"golang.org/x/text/encoding/unicode"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	oldSecret = "0123456789abcdef0123456789abcdef"
	newSecret = "fedcba9876543210fedcba9876543210"
)

var tokenPayload = fmt.Appendf(nil, `{"sub":"joe","exp":%d}`, time.Now().Add(24*time.Hour).Unix())

func signedBy(alg jwa.SignatureAlgorithm, key any) string {
	return string(testkit.Must(jws.Sign(tokenPayload, jws.WithKey(alg, key))))
}

func pemOf(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func publicPEM(key crypto.Signer) string {
	return pemOf("PUBLIC KEY", testkit.Must(x509.MarshalPKIXPublicKey(key.Public())))
}

func jwkOf(key any) string { return string(testkit.Must(json.Marshal(testkit.Must(jwk.Import(key))))) }

func expiredCertificate(subject, issuer crypto.Signer) string {
	template := &x509.Certificate{NotAfter: time.Now().Add(-time.Hour)}
	return pemOf("CERTIFICATE", testkit.Must(x509.CreateCertificate(rand.Reader, template, template, subject.Public(), issuer)))
}

func TestKeyFileVerifiesOnlyTheTokensOfItsKeys(t *testing.T) {
	t.Parallel()
	rsaKey, ecKey := testkit.Must(rsa.GenerateKey(rand.Reader, 2048)), testkit.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	edKey, encode := ed25519.NewKeyFromSeed([]byte(oldSecret)), base64.RawURLEncoding.EncodeToString
	named := testkit.Must(jwk.Import(ecKey))
	named.Set(jwk.KeyIDKey, "2027")
	tokens := map[string]string{
		"rsa": signedBy(jwa.RS256(), rsaKey), "ec": signedBy(jwa.ES256(), ecKey), "ec-with-kid": signedBy(jwa.ES256(), named), "ed": signedBy(jwa.EdDSA(), edKey),
		"old": signedBy(jwa.HS256(), []byte(oldSecret)), "new": signedBy(jwa.HS512(), []byte(newSecret)),
		"none": encode([]byte(`{"alg":"none"}`)) + "." + encode(tokenPayload) + ".",
	}
	savedAs := map[string]func(string) string{
		"clean":            func(s string) string { return s },
		"no final newline": strings.TrimSpace,
		"blank lines":      func(s string) string { return "\n" + s + " \n\n" },
		"BOM and CRLF":     func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
		"UTF-16": func(s string) string {
			return testkit.Must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s))
		},
	}
	for name, c := range map[string]struct {
		text     string
		isSecret bool
		admits   string
	}{
		"public key":        {publicPEM(rsaKey), false, "rsa"},
		"PKCS #1":           {pemOf("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(&rsaKey.PublicKey)), false, "rsa"},
		"two public keys":   {publicPEM(ecKey) + publicPEM(edKey), false, "ec ec-with-kid ed"},
		"two certificates":  {expiredCertificate(edKey, edKey) + expiredCertificate(rsaKey, rsaKey), false, "ed rsa"},
		"certificate chain": {expiredCertificate(edKey, rsaKey) + expiredCertificate(rsaKey, rsaKey), false, "ed"},
		"JWKS":              {`{"keys":[` + jwkOf(rsaKey.Public()) + ",\n" + jwkOf([]byte(oldSecret)) + "]}\n", false, "rsa old"},
		"JWK":               {jwkOf(edKey.Public()), false, "ed"},
		"secret":            {oldSecret + "\n", true, "old"},
		"two secrets":       {newSecret + "\n" + oldSecret + "\n", true, "old new"},
	} {
		for form, save := range savedAs {
			data := []byte(save(c.text))
			keys, err := ParseKeyFile(&conf.KeyFile{Path: "keys", IsSecret: c.isSecret}, data)
			if err != nil {
				t.Errorf("%s, %s: %v", name, form, err)
				continue
			}
			if tokens["file as secret"] = ""; !c.isSecret {
				tokens["file as secret"] = signedBy(jwa.HS256(), data)
			}
			m := &auth.JWT{File: func() *auth.FileKeys { return keys }, User: "sub"}
			for signer, token := range tokens {
				_, err := m.Login(t.Context(), &auth.Credentials{Scheme: auth.Bearer, Token: token})
				_, isDenied := err.(auth.Denial)
				if want := strings.Contains(" "+c.admits+" ", " "+signer+" "); (err == nil) != want || isDenied == want {
					t.Errorf("%s, %s: token %q: got %v, want admitted: %v", name, form, signer, err, want)
				}
			}
		}
	}
}

func TestCheckNamesTheFaultOfAKeyFile(t *testing.T) {
	t.Parallel()
	key := ed25519.NewKeyFromSeed([]byte(oldSecret))
	public, jwks := publicPEM(key), "{\"keys\":[\n"+jwkOf(key.Public())+"\n]}"
	for _, c := range []struct{ option, text, want string }{
		{"secret-file", "", "keys: it is empty"},
		{"secret-file", oldSecret[:31] + "\n", "keys:1: the secret has 31 bytes, and HMAC needs at least 32; make one with"},
		{"secret-file", oldSecret + oldSecret + "\n" + oldSecret[:24], "keys:2: each line is a secret, and this one has 24 bytes"},
		{"secret-file", oldSecret + "\n# The secret of the shop, changed in January\n", "keys:2: the line looks like a comment"},
		{"secret-file", oldSecret + "\xff\x80", "it is not UTF-8 text"},
		{"secret-file", oldSecret + "\x01", "keys:1: the secret has a control character"},
		{"secret-file", public, "name a PEM file or a JWKS in <key-file>"},
		{"secret-file", public[:70], "name a PEM file or a JWKS in <key-file>"},
		{"secret-file", strings.Split(public, "\n")[1], "name a PEM file or a JWKS in <key-file>"},
		{"secret-file", jwks[:50], "name a PEM file or a JWKS in <key-file>"},
		{"key-file", "", "neither a JWKS nor a public key"},
		{"key-file", oldSecret, "name a shared secret in <secret-file>"},
		{"key-file", public + public[:70], "keys:4: the file ends within the PUBLIC KEY"},
		{"key-file", pemOf("PUBLIC KEY", []byte(oldSecret)), "keys:1: the PUBLIC KEY that begins here cannot be read"},
		{"key-file", pemOf("PRIVATE KEY", testkit.Must(x509.MarshalPKCS8PrivateKey(key))), "keys:1: this is a private key"},
		{"key-file", publicPEM(testkit.Must(rsa.GenerateKey(rand.Reader, 1024))), "key 1 cannot verify tokens"},
		{"key-file", jwks[:50], "keys:2: the JSON is malformed or incomplete"},
		{"key-file", `{"keys":[]}`, "the key set is empty"},
		{"key-file", jwkOf([]byte(oldSecret[:16])), "has 16 bytes, and HMAC needs at least 32"},
	} {
		dir := t.TempDir()
		config := `<gateway-config><service><name>echo</name><accept>ws://127.0.0.1:8000/</accept><type>echo</type><realm-name>app</realm-name>
			<authorization-constraint><require-valid-user/></authorization-constraint></service>
			<security><realm><name>app</name><authentication><http-challenge-scheme>Bearer</http-challenge-scheme><login-modules><login-module>
			<type>jwt</type><success>required</success><options><` + c.option + `>keys</` + c.option + `></options>
			</login-module></login-modules></authentication></realm></security></gateway-config>`
		for name, text := range map[string]string{"member.xml": config, "keys": c.text} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		found := Files([]string{filepath.Join(dir, "member.xml")}, conf.Options{}, false).Errors()
		if len(found) != 1 || found[0].Pos.Line != 4 || !strings.Contains(found[0].Text, c.want) || strings.Contains(found[0].Text, oldSecret[:12]) {
			t.Errorf("<%s> with %q: got %v, want %q at line 4, without the secret", c.option, c.text, found, c.want)
		}
	}
}
