package rulestest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// An identity is what a client says about itself. It sends only the parts that the policy of its site asks about.
type identity struct {
	address  string // other than loopback only behind a trusted proxy
	origin   string
	user     string
	expires  time.Time // of its token
	ca       *testkit.Identity
	sessions tls.ClientSessionCache // for resumption
}

const (
	loopback = "127.0.0.1" // the only address of a bare machine
	role     = "staff"
	stranger = "eve" // is in no user file, and has no role
	password = "welcome"
	issuer   = "https://login.example.com/"
)

var (
	serverIdentity = testkit.NewIdentity(loopback) // of all gateways and backends
	subjectCA      = testkit.NewIdentity("Subject CA")
	bystanderCA    = testkit.NewIdentity("Bystander CA")
	signingKey     = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)) // of tokens and client certificates
)

// newSubject returns the client that a rule is aimed at.
func newSubject() identity {
	return identity{loopback, "https://subject.example.com", "joe", time.Now().Add(time.Hour), subjectCA, tls.NewLRUClientSessionCache(1)}
}

// newBystander returns a client that differs from the subject in everything, and that no rule may affect.
func newBystander() identity {
	return identity{"192.0.2.7", "https://bystander.example.com", "ann", time.Now().Add(time.Hour), bystanderCA, tls.NewLRUClientSessionCache(1)}
}

func (id identity) roles() []string {
	if id.user == stranger {
		return nil
	}
	return []string{role}
}

func (id identity) certificate() *tls.Certificate {
	if id.ca == nil {
		return new(tls.Certificate)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: id.user, OrganizationalUnit: id.roles()},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	ca := testkit.Must(x509.ParseCertificate(id.ca.Cert.Certificate[0]))
	der := testkit.Must(x509.CreateCertificate(rand.Reader, template, ca, signingKey.Public(), id.ca.Cert.PrivateKey))
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: signingKey}
}

func (id identity) tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(serverIdentity.PEM)
	return &tls.Config{
		RootCAs: roots, ServerName: loopback, ClientSessionCache: id.sessions, CurvePreferences: []tls.CurveID{tls.X25519},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return id.certificate(), nil },
	}
}

// certificates returns the content of a truststore.
func certificates(ids ...*testkit.Identity) (text string) {
	for _, id := range ids {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: id.Cert.Certificate[0]}))
	}
	return text
}

func (id identity) basicCredentials() string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(id.user+":"+password))
}

func (id identity) bearerToken() string {
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"iss":%q,"aud":"gateway","sub":%q,"roles":%q,"exp":%.3f}`, issuer, id.user, id.roles(), float64(id.expires.UnixMilli())/1000)
	signed := encode([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + encode(claims)
	return "Bearer " + signed + "." + encode(ed25519.Sign(signingKey, []byte(signed)))
}

// A loginServer publishes the key of the tokens at /keys, and admits everybody at /check.
type loginServer struct {
	url  string
	gate gate // before the response of /check
}

func startLoginServer(t testing.TB) *loginServer {
	l, mux := new(loginServer), http.NewServeMux()
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		key := base64.RawURLEncoding.EncodeToString(signingKey.Public().(ed25519.PublicKey))
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":%q}]}`, key)
	})
	mux.HandleFunc("/check", func(w http.ResponseWriter, _ *http.Request) {
		l.gate.pass()
		w.Header().Set("Remote-User", "anybody") // A token needs one, though the realm's first module names the user.
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	t.Cleanup(l.gate.open)
	l.url = server.URL
	return l
}
