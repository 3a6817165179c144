//go:build linux

package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A directory is OpenLDAP with one user, joe, whose password is welcome.
type directory struct {
	*harness.Process
	dir, addr string
}

// newDirectory prepares one that does not run yet; store is its certificate with the key.
func newDirectory(t *testing.T, addr, store string) *directory {
	t.Helper()
	d := &directory{dir: harness.TestFolder(t), addr: addr}
	for name, text := range map[string]string{
		"slapd.conf": `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
TLSCertificateFile ` + store + `
TLSCertificateKeyFile ` + store + `
database mdb
suffix "dc=example,dc=com"
directory ` + d.dir + "\n",
		"people.ldif": `dn: dc=example,dc=com
objectClass: dcObject
objectClass: organization
o: Example
dc: example

dn: uid=joe,dc=example,dc=com
objectClass: inetOrgPerson
uid: joe
cn: joe
sn: doe
userPassword: welcome
`,
	} {
		if err := os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if load := harness.Start(t, d.dir, "slapadd", nil, harness.Installed(t, "slapadd", "slapd"), "-f", "slapd.conf", "-l", "people.ldif"); load.Exit(harness.Patience) != 0 {
		t.Fatalf("slapadd:\n%s", load.Text(0))
	}
	return d
}

func (d *directory) start(t *testing.T) {
	t.Helper()
	d.Process = harness.Start(t, d.dir, "slapd", nil, harness.Installed(t, "slapd", "slapd"), "-f", "slapd.conf", "-h", "ldaps://"+d.addr, "-d", "0")
	harness.Eventually(t, harness.Patience, func() bool {
		c, err := net.Dial("tcp4", d.addr)
		if err == nil {
			c.Close()
		}
		return err == nil
	}, "slapd does not listen: %s", d.Text(0))
}

// An issuer signs tokens and publishes its latest key.
type issuer struct {
	*httptest.Server
	key atomic.Pointer[ecdsa.PrivateKey]
}

func newIssuer(t *testing.T) *issuer {
	t.Helper()
	i := new(issuer)
	i.rotate(t)
	i.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		point := i.point()
		fmt.Fprintf(w, `{"keys":[{"kty":"EC","crv":"P-256","kid":"%x","x":%q,"y":%q}]}`, point[1:5], raw64(point[1:33]), raw64(point[33:]))
	}))
	t.Cleanup(i.Close)
	return i
}

// rotate takes a new key into use.
func (i *issuer) rotate(t *testing.T) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	i.key.Store(key)
}

// point is the public key: 4, x and y. Its first bytes name it.
func (i *issuer) point() []byte {
	point, err := i.key.Load().PublicKey.Bytes()
	if err != nil {
		panic(err) // no other curve is used
	}
	return point
}

// token is a header line with a new token for joe.
func (i *issuer) token(t *testing.T) string {
	t.Helper()
	text := raw64(fmt.Appendf(nil, `{"alg":"ES256","kid":"%x"}`, i.point()[1:5])) + "." +
		raw64(fmt.Appendf(nil, `{"iss":"id","aud":"gateway","sub":"joe","exp":%d}`, time.Now().Add(time.Hour).Unix()))
	sum := sha256.Sum256([]byte(text))
	r, s, err := ecdsa.Sign(rand.Reader, i.key.Load(), sum[:])
	if err != nil {
		t.Fatal(err)
	}
	var signature [64]byte
	r.FillBytes(signature[:32])
	s.FillBytes(signature[32:])
	return "Authorization: Bearer " + text + "." + raw64(signature[:])
}

func raw64(p []byte) string { return base64.RawURLEncoding.EncodeToString(p) }
