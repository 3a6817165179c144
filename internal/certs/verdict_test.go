package certs

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const day = 24 * time.Hour

// An issued certificate has its key, and may sign others.
type issued struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// issue makes a certificate that is valid from and until these times, counted from now. by nil: it signs itself. like
// nil: it has a new key, else that of like.
func issue(t *testing.T, name string, from, until time.Duration, by, like *issued) *issued {
	t.Helper()
	c := &issued{key: testkit.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
	if like != nil {
		c.key = like.key
	}
	form := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(until),
		BasicConstraintsValid: true, IsCA: !strings.Contains(name, "."),
	}
	if by == nil {
		by = &issued{form, c.key}
	}
	der, err := x509.CreateCertificate(rand.Reader, form, by.Certificate, c.key.Public(), by.key)
	if err != nil {
		t.Fatal(err)
	}
	if c.Certificate, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	return c
}

// bundle is a file with the key of the first certificate.
func bundle(t *testing.T, list ...*issued) []byte {
	t.Helper()
	var b bytes.Buffer
	for _, c := range list {
		pem.Encode(&b, &pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
	}
	der, err := x509.MarshalPKCS8PrivateKey(list[0].key)
	if err != nil {
		t.Fatal(err)
	}
	pem.Encode(&b, &pem.Block{Type: "PRIVATE KEY", Bytes: der})
	return b.Bytes()
}

// served is what a client that asks for host gets.
func served(t *testing.T, s *Store, host string) [][]byte {
	t.Helper()
	c, err := s.GetCertificate(&tls.ClientHelloInfo{ServerName: host})
	if err != nil {
		t.Fatal(err)
	}
	return c.Certificate
}

// Of several certificates of an authority, the one that is valid is served, also when one ends while the gateway runs.
func TestChainIsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := issue(t, "root", -day, 900*day, nil, nil)
		old := issue(t, "between", -9*day, -day, root, nil)
		now := issue(t, "between", -9*day, 2*day, root, old)
		next := issue(t, "between", day, 90*day, root, old)
		leaf := issue(t, "gw.example.com", -day, 60*day, now, nil)
		file := t.TempDir() + "/gw.pem"
		put(t, file, bundle(t, leaf, old, now, next, root))
		f, s := followed(t, file)
		for _, c := range []struct {
			after time.Duration
			want  *issued
		}{{0, now}, {2*day - expiryMargin - time.Minute, now}, {2*day - time.Minute, next}, {30 * day, next}} {
			time.Sleep(c.after - time.Since(leaf.NotBefore.Add(day)))
			if err := f.load(time.Now(), readFile); err != nil {
				t.Fatal(err)
			}
			if got := served(t, s, "gw.example.com"); !slices.EqualFunc(got, [][]byte{leaf.Raw, c.want.Raw}, bytes.Equal) {
				t.Errorf("after %v: not the certificate and that of its authority until %v", c.after, c.want.NotAfter)
			}
		}
	})
}

// An expired certificate above one that clients trust anyway is not served, and no fault.
func TestOldCrossCertificate(t *testing.T) {
	older := issue(t, "older root", -9*day, 90*day, nil, nil)
	root := issue(t, "root", -9*day, 90*day, nil, nil)
	cross := issue(t, "root", -9*day, -day, older, root)
	between := issue(t, "between", -9*day, 90*day, root, nil)
	a := &authorities{bySubject: make(map[string][]*x509.Certificate), roots: x509.NewCertPool()}
	a.add([]*x509.Certificate{cross.Certificate, between.Certificate})
	leaf := issue(t, "gw.example.com", -day, 60*day, between, nil)
	if got := len(a.chain(leaf.Certificate, time.Now())); got != 3 {
		t.Errorf("%d certificates for clients that may not know the root, want 3", got)
	}
	a.roots.AddCert(root.Certificate)
	if chain := a.chain(leaf.Certificate, time.Now()); len(chain) != 2 || !Evaluate(chain, time.Now()).Usable() {
		t.Errorf("%d certificates for clients that know the root, want 2", len(chain))
	}
}

// A certificate is as good as the worst of its chain.
func TestVerdict(t *testing.T) {
	root := issue(t, "root", -900*day, 900*day, nil, nil)
	for _, c := range []struct {
		leaf, above [2]time.Duration
		usable      bool
		want        string
	}{
		{[2]time.Duration{-day, 90 * day}, [2]time.Duration{-day, 900 * day}, true, ""},
		{[2]time.Duration{-9 * day, -day}, [2]time.Duration{-day, 900 * day}, false, "the certificate for gw.example.com expired on "},
		{[2]time.Duration{day, 90 * day}, [2]time.Duration{-day, 900 * day}, false, "the certificate for gw.example.com is not valid before "},
		{[2]time.Duration{-day, 90 * day}, [2]time.Duration{-900 * day, -day}, false, `chains to the certificate of its authority "between", which expired on `},
		{[2]time.Duration{-day, 90 * day}, [2]time.Duration{day, 900 * day}, false, `"between", which is not valid before `},
		{[2]time.Duration{-80 * day, 10 * day}, [2]time.Duration{-900 * day, 5 * day}, true, `"between", which expires on `},
	} {
		above := issue(t, "between", c.above[0], c.above[1], root, nil)
		leaf := issue(t, "gw.example.com", c.leaf[0], c.leaf[1], above, nil)
		v := Evaluate([]*x509.Certificate{leaf.Certificate, above.Certificate}, time.Now())
		if got := v.For("gw.example.com"); v.Usable() != c.usable || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%v below %v: usable %v, %q, want %q", c.leaf, c.above, v.Usable(), got, c.want)
		}
	}
}

func TestShortLivedCertificateIsJudgedByItsLifetime(t *testing.T) {
	above := issue(t, "between", -900*day, 900*day, nil, nil)
	leaf := issue(t, "gw.example.com", 0, 6*day, above, nil)
	for left, want := range map[time.Duration]State{5 * day: Good, 2 * day: Good, day: Month, day / 4: Week} {
		v := Evaluate([]*x509.Certificate{leaf.Certificate, above.Certificate}, leaf.NotAfter.Add(-left))
		if v.State != want || !v.From.Equal(leaf.NotBefore) {
			t.Errorf("%v left: state %d from %v, want %d from %v", left, v.State, v.From, want, leaf.NotBefore)
		}
	}
	old := issue(t, "between", -900*day, 3*day, nil, nil)
	if v := Evaluate([]*x509.Certificate{leaf.Certificate, old.Certificate}, time.Now()); !v.From.Equal(old.NotBefore) {
		t.Errorf("from %v, want that of the intermediate, which expires first", v.From)
	}
}

// followed opens a store that is looked at when the test wants it.
func followed(t *testing.T, files ...string) (*reloader, *Store) {
	t.Helper()
	s := &Store{log: slog.New(slog.DiscardHandler)}
	f := &reloader{s: s, logged: make(map[string]State)}
	for _, x := range files {
		f.files = append(f.files, &file{o: Options{File: x, Serving: true}})
	}
	if err := f.load(time.Now(), readFile); err != nil {
		t.Fatal(err)
	}
	return f, s
}

// A file that was replaced too early cuts nobody off: clients get the certificate before it as long as that is needed.
func TestNotValidYet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := issue(t, "gw.example.com", -day, 9*day, nil, nil)
		next := issue(t, "gw.example.com", 2*day, 90*day, nil, nil)
		file := t.TempDir() + "/gw.pem"
		put(t, file, bundle(t, old))
		f, s := followed(t, file)
		put(t, file, bundle(t, next))
		if err := f.load(time.Now(), readFile); err == nil || !strings.Contains(err.Error(), "the certificate for gw.example.com is not valid before") {
			t.Errorf("said: %v", err)
		}
		for range 2 {
			if !bytes.Equal(served(t, s, "gw.example.com")[0], old.Raw) || s.Fault("gw.example.com") != nil {
				t.Error("the old certificate is not served")
			}
			time.Sleep(day)
			if err := f.load(time.Now(), readFile); err != nil {
				t.Errorf("said again: %v", err)
			}
		}
		time.Sleep(time.Minute)
		if err := f.load(time.Now(), readFile); err != nil || !bytes.Equal(served(t, s, "gw.example.com")[0], next.Raw) || len(s.Certificates()) != 1 {
			t.Errorf("%d certificates, %v", len(s.Certificates()), err)
		}
	})
}

// Of several changed files the good ones are used, and the others stay as they were.
func TestGoodFileAmongBadOnes(t *testing.T) {
	dir := t.TempDir()
	var files []string
	for _, host := range []string{"a.example.com", "b.example.com", "c.example.com"} {
		files = append(files, dir+"/"+host)
		put(t, dir+"/"+host, bundle(t, issue(t, host, -day, 9*day, nil, nil)))
	}
	f, s := followed(t, files...)
	first, last := served(t, s, "a.example.com")[0], served(t, s, "c.example.com")[0]
	put(t, files[0], []byte("damaged"))
	next := issue(t, "b.example.com", -day, 90*day, nil, nil)
	put(t, files[1], bundle(t, next))
	put(t, files[2], bundle(t, issue(t, "c.example.com", -9*day, -day, nil, nil)))
	err := f.load(time.Now(), readFile)
	for _, want := range []string{files[0] + ": it is empty or in an unknown format", "the certificate for c.example.com expired"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("said: %v, want %s", err, want)
		}
	}
	for host, want := range map[string][]byte{"a.example.com": first, "b.example.com": next.Raw, "c.example.com": last} {
		if !bytes.Equal(served(t, s, host)[0], want) {
			t.Errorf("another certificate for %s", host)
		}
	}
}

// A renewal may come between Certificates and the questions about one of them.
func TestCertificateThatIsNoLongerServedCanBeEvaluated(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.pem")
	put(t, file, bundle(t, issue(t, "example.com", -day, 300*day, nil, nil)))
	s := open(t, Options{File: file, Serving: true})
	old := &tls.Certificate{Leaf: issue(t, "example.com", -300*day, day, nil, nil).Certificate}
	if v := s.Evaluate(old, time.Now()); v.State != Week || !s.Replaced(old, time.Now()) {
		t.Errorf("state %v, replaced %v; want it to expire within a week, and to be replaced", v.State, s.Replaced(old, time.Now()))
	}
}
