package auth

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// slapdConf lets only those search who are in the directory.
const slapdConf = `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
TLSCertificateFile DIR/cert.pem
TLSCertificateKeyFile DIR/key.pem
database mdb
suffix "dc=example,dc=com"
rootdn "cn=admin,dc=example,dc=com"
rootpw secret
directory DIR
access to attrs=userPassword by anonymous auth by * none
access to * by users read by * none
`

const people = `dn: dc=example,dc=com
objectClass: dcObject
objectClass: organization
o: Example
dc: example

dn: uid=joe,dc=example,dc=com
objectClass: inetOrgPerson
uid: joe
cn: joe
sn: doe
employeeType: AUTHORIZED
employeeType: GUEST
userPassword: welcome

dn: uid=Trader,dc=example,dc=com
objectClass: inetOrgPerson
uid: Trader
cn: Trader
sn: one
userPassword: welcome

dn: uid=twin,dc=example,dc=com
objectClass: inetOrgPerson
uid: twin
cn: twin
sn: one
userPassword: welcome

dn: cn=other,dc=example,dc=com
objectClass: inetOrgPerson
uid: twin
cn: other
sn: two
userPassword: welcome
`

// startSlapd runs OpenLDAP until the test ends. It gives the URLs without and with TLS,
// and what the certificate is to be verified by.
func startSlapd(t *testing.T) (plain, secure string, roots *x509.CertPool) {
	t.Helper()
	const slapd = "/usr/sbin/slapd"
	if _, err := os.Stat(slapd); err != nil {
		t.Skip("needs OpenLDAP: apt-get install slapd")
	}
	dir := t.TempDir()
	roots = makeCertificate(t, dir)
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	conf := write("slapd.conf", slapdConf)
	if out, err := exec.Command("/usr/sbin/slapadd", "-f", conf, "-l", write("people.ldif", people)).CombinedOutput(); err != nil {
		t.Fatalf("slapadd: %v\n%s", err, out)
	}
	plain, secure = "ldap://"+freeport.At(t, "127.0.0.1"), "ldaps://"+freeport.At(t, "127.0.0.1")
	cmd := exec.Command(slapd, "-f", conf, "-h", plain+" "+secure, "-d", "0")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		c, err := net.Dial("tcp", strings.TrimPrefix(secure, "ldaps://"))
		if err == nil {
			c.Close()
			return plain, secure, roots
		}
		if time.Now().After(end) {
			t.Fatalf("slapd does not listen: %v", err)
		}
	}
}

func makeCertificate(t *testing.T, dir string) *x509.CertPool {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for name, block := range map[string]*pem.Block{"cert.pem": {Type: "CERTIFICATE", Bytes: der}, "key.pem": {Type: "PRIVATE KEY", Bytes: secret}} {
		if err := os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cert, _ := x509.ParseCertificate(der)
	roots := x509.NewCertPool()
	roots.AddCert(cert)
	return roots
}

func TestLDAP(t *testing.T) {
	plain, secure, roots := startSlapd(t)
	const base, dn = "/dc=example,dc=com", "uid={USERNAME},dc=example,dc=com"
	search := &LDAP{Filter: "(uid={USERNAME})", Role: "{employeetype}", SearchAs: "cn=admin,dc=example,dc=com", SearchPassword: "secret"}
	modes := map[string]*LDAP{
		"search first": search,
		"bind first":   {Identity: dn, Filter: "(uid={USERNAME})", Role: "{employeeType}"},
		"bind only":    {Identity: dn, Role: "AUTHORIZED"},
	}
	for mode, m := range modes {
		for _, c := range []struct {
			name, password string
			ok             bool
		}{
			{"joe", "welcome", true}, {"joe", "Welcome", false}, {"joe", "", false}, {"", "welcome", false}, {"eve", "welcome", false},
			{"*", "welcome", false}, {"joe)(uid=*", "welcome", false}, {"joe,dc=example", "welcome", false}, {"j\x00oe", "welcome", false},
			{"twin", "welcome", mode == "bind only"},
		} {
			for _, with := range []*tls.Config{nil, {RootCAs: roots}} {
				m.Servers, m.TLS, m.Timeout = []string{"ldap://" + freeport.At(t, "127.0.0.1"), plain + base}, with, 10*time.Second
				if with != nil {
					m.Servers[1] = secure + base
				}
				got, err := m.Login(t.Context(), &Credentials{Name: c.name, Password: c.password})
				if (err == nil) != c.ok || !c.ok && !errors.Is(err, ErrRefused) {
					t.Errorf("%s, TLS %v, %q with %q: %q, %v", mode, with != nil, c.name, c.password, got, err)
				}
				if c.name == "joe" && c.ok && (got[0] != "joe" || !slices.Contains(got, "AUTHORIZED")) {
					t.Errorf("%s: principals %q", mode, got)
				}
			}
		}
	}
	search.Servers, search.Timeout = []string{secure + base}, 10*time.Second
	search.TLS = new(tls.Config)
	joe := Credentials{Name: "joe", Password: "welcome"}
	if _, err := search.Login(t.Context(), &joe); err == nil || errors.Is(err, ErrRefused) {
		t.Errorf("a server of unknown authority: %v", err)
	}
	search.TLS, search.Servers, search.SearchPassword = nil, []string{plain + base}, "wrong"
	if _, err := search.Login(t.Context(), &joe); err == nil || errors.Is(err, ErrRefused) {
		t.Errorf("a wrong password of our own: %v", err)
	}
}

// A directory takes "joe" and "JOE" for one user. What he types gives him neither another name nor
// a role.
func TestNamesOfDirectory(t *testing.T) {
	plain, _, _ := startSlapd(t)
	const uid = "uid={USERNAME},dc=example,dc=com"
	for _, c := range []struct {
		how, identity, filter, role string
		typed, required             string
		want                        Status
		who                         string
	}{
		{"found", uid, "(uid={USERNAME})", "", "JOE", "joe", OK, "joe"},
		{"found, with blanks", uid, "(uid={USERNAME})", "", "jOE ", "joe", OK, "joe"},
		{"found, required in capitals", uid, "(uid={USERNAME})", "", "JOE", "JOE", Challenge, ""},
		{"bound", uid, "", "", "TRADER", "Trader", OK, "Trader"},
		{"bound, required in capitals", uid, "", "", "TRADER", "TRADER", Challenge, ""},
		{"bound, name as role", uid, "", "{USERNAME}", "TRADER", "TRADER", Challenge, ""},
		{"bound, name in role", uid, "", "a {USERNAME}", "TRADER", "a Trader", OK, "Trader"},
		{"roles of the directory", uid, "(uid={USERNAME})", "{employeeType}", "Joe", "AUTHORIZED", OK, "joe"},
		{"a name where the directory has roles", uid, "(uid={USERNAME})", "{employeeType}", "Trader", "Trader", Challenge, ""},
	} {
		m := &LDAP{Servers: []string{plain + "/dc=example,dc=com"}, Identity: c.identity, Filter: c.filter, Role: c.role, Timeout: 10 * time.Second}
		r := Realm{Modules: []Module{{Required, m}}}
		if got := r.Check(t.Context(), Client{}, basicHeader(c.typed+":welcome"), []string{c.required}); got.Status != c.want || got.Principal != c.who {
			t.Errorf("%s: %q, required %q: got %+v, want %d %q", c.how, c.typed, c.required, got, c.want, c.who)
		}
	}
}

// A server that accepts and says nothing holds a login only until its context ends.
func TestSilentLDAP(t *testing.T) {
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		c.Read(make([]byte, 1)) // the bind
		cancel()
		<-t.Context().Done()
	}()
	m := LDAP{Servers: []string{fmt.Sprintf("ldap://%s/", l.Addr())}, Identity: "{USERNAME}", Timeout: time.Hour}
	if _, err := m.Login(ctx, &Credentials{Name: "joe", Password: "welcome"}); err == nil || errors.Is(err, ErrRefused) {
		t.Errorf("got %v", err)
	}
}

// Older 389 Directory Servers and their kin answer a bind as nobody with noSuchObject.
func TestLDAPWithoutSuchUser(t *testing.T) {
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		c.Read(make([]byte, 512))
		c.Write([]byte("\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x20\x04\x00\x04\x00")) // BindResponse, resultCode 32
		c.Read(make([]byte, 1))
	}()
	m := LDAP{Servers: []string{fmt.Sprintf("ldap://%s/", l.Addr())}, Identity: "uid={USERNAME}", Timeout: 10 * time.Second}
	if _, err := m.Login(t.Context(), &Credentials{Name: "eve", Password: "guess"}); !errors.Is(err, ErrRefused) {
		t.Errorf("got %v, want a refusal", err)
	}
}

// A fakeLDAP takes connections and, unless it is silent, lets everybody in who binds.
type fakeLDAP struct {
	URL   string
	asked chan string // first bytes of each connection
}

func newFakeLDAP(t *testing.T, silent bool) *fakeLDAP {
	t.Helper()
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f := &fakeLDAP{fmt.Sprintf("ldap://%s/", l.Addr()), make(chan string, 100)}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				b := make([]byte, 512)
				n, _ := c.Read(b)
				f.asked <- string(b[:n])
				if !silent {
					c.Write([]byte("\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x00\x04\x00\x04\x00")) // BindResponse, success
				}
				c.Read(b)
			}()
		}
	}()
	return f
}

// A directory that hangs costs its own time, once in a while, and no login.
func TestSilentLDAPBesideAnother(t *testing.T) {
	hangs, works := newFakeLDAP(t, true), newFakeLDAP(t, false)
	m := LDAP{Servers: []string{hangs.URL, works.URL}, Identity: "uid={USERNAME}", Timeout: 2 * time.Second}
	failed := make(map[string]int)
	m.Told = func(server string, err error) {
		if err != nil {
			failed[server]++
		}
	}
	for range 3 {
		if got, err := m.Login(t.Context(), &Credentials{Name: "joe", Password: "welcome"}); err != nil || got[0] != "joe" {
			t.Errorf("%q, %v", got, err)
		}
	}
	if len(hangs.asked) != 1 || len(works.asked) != 3 {
		t.Errorf("the silent server is asked %d times, the other one %d times, want 1 and 3", len(hangs.asked), len(works.asked))
	}
	if len(failed) != 1 || failed[hangs.URL] != 1 {
		t.Errorf("told of failures of %v", failed)
	}
}

// Active Directory takes names of its own in the place of a DN, and gets them as they are.
func TestBindNames(t *testing.T) {
	for _, c := range []struct{ identity, typed, want string }{
		{"{USERNAME}", `CORP\joe`, `CORP\joe`},
		{"{USERNAME}", "joe+x@corp.example", "joe+x@corp.example"},
		{`CORP\{USERNAME}`, "o'neill, ann", `CORP\o'neill, ann`},
		{"{USERNAME}@corp.example", "joe", "joe@corp.example"},
		{"uid={USERNAME},dc=example", `CORP\joe,x`, `uid=CORP\\joe\,x,dc=example`},
		{"cn={USERNAME}", "a+b", `cn=a\+b`},
	} {
		s := newFakeLDAP(t, false)
		m := LDAP{Servers: []string{s.URL}, Identity: c.identity, Timeout: 10 * time.Second}
		if _, err := m.Login(t.Context(), &Credentials{Name: c.typed, Password: "welcome"}); err != nil {
			t.Errorf("%s as %s: %v", c.typed, c.identity, err)
		}
		if got := <-s.asked; !strings.Contains(got, "\x04"+string(rune(len(c.want)))+c.want+"\x80") {
			t.Errorf("%s as %s: %q, want %q", c.typed, c.identity, got, c.want)
		}
	}
}
