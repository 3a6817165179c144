package certs

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t *testing.T, o Options) *Store {
	t.Helper()
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// Stores of every type, made by keytool and openssl, give the same.
func TestFormats(t *testing.T) {
	for _, c := range []struct {
		o     Options
		hosts string
		trust int
	}{
		{Options{File: "store.jks"}, "a.example.com *.example.com", 0},
		{Options{File: "store.jceks"}, "a.example.com *.example.com", 0},
		{Options{File: "store.p12"}, "a.example.com *.example.com", 2},
		{Options{File: "one.p12"}, "one.example.com 192.0.2.1", 1},
		{Options{File: "plain.pem", Key: "plain.key"}, "one.example.com 192.0.2.1", 1},
		{Options{File: "trust.jks"}, "", 1},
		{Options{File: "trust.jceks"}, "", 1},
		{Options{File: "trust.p12"}, "", 1},
		{Options{File: "plain.pem"}, "", 1},
		{Options{File: "../../../conf/testdata/legacy/keystore.db", PasswordFile: "../../../conf/testdata/legacy/keystore.pw"}, "", 1},
	} {
		t.Run(c.o.File, func(t *testing.T) {
			c.o.File, c.o.Password = filepath.Join("testdata", c.o.File), "changeit"
			for _, f := range []*string{&c.o.Key, &c.o.PasswordFile} {
				if *f != "" {
					*f = filepath.Join("testdata", *f)
				}
			}
			s := open(t, c.o)
			var hosts []string
			for _, p := range s.Certificates() {
				hosts = append(hosts, Names(p.Leaf)...)
				shake(t, s.GetCertificate, Names(p.Leaf)[0], p.Leaf)
			}
			slices.Sort(hosts)
			want := strings.Fields(c.hosts)
			slices.Sort(want)
			if !slices.Equal(hosts, want) || len(s.Trusted()) != c.trust {
				t.Errorf("hosts %q and %d trusted, want %q and %d", hosts, len(s.Trusted()), want, c.trust)
			}
		})
	}
}

// A trust store of Java opens without its password.
func TestTrustWithoutPassword(t *testing.T) {
	for _, f := range []string{"trust.jks", "trust.jceks"} {
		if s := open(t, Options{File: "testdata/" + f}); len(s.Trusted()) != 1 {
			t.Errorf("%s: %d certificates", f, len(s.Trusted()))
		}
	}
}

// shake does a TLS handshake over memory and compares the certificate.
func shake(t *testing.T, get func(*tls.ClientHelloInfo) (*tls.Certificate, error), host string, want *x509.Certificate) {
	t.Helper()
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	go tls.Server(a, &tls.Config{GetCertificate: get}).Handshake()
	c := tls.Client(b, &tls.Config{ServerName: strings.Replace(host, "*", "any", 1), InsecureSkipVerify: true})
	if err := c.Handshake(); err != nil {
		t.Fatal(err)
	}
	if got := c.ConnectionState().PeerCertificates[0]; !got.Equal(want) {
		t.Errorf("%q got the certificate of %s, want %s", host, name(got), name(want))
	}
}

func TestErrors(t *testing.T) {
	dir := t.TempDir()
	key, _ := os.ReadFile("testdata/plain.key")
	put(t, dir+"/lone.pem", key)
	other := made(t, time.Now().AddDate(1, 0, 0), "other.example.com")
	put(t, dir+"/other.key", other[bytes.Index(other, []byte("-----BEGIN PRIVATE KEY")):])
	put(t, dir+"/text", []byte("hello"))
	jks, _ := os.ReadFile("testdata/store.jks")
	put(t, dir+"/short.jks", jks[:len(jks)/2])
	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{File: "testdata/store.jks", Password: "x"}, "the password is wrong"},
		{Options{File: "testdata/store.jceks", Password: "x"}, "the password is wrong"},
		{Options{File: "testdata/store.p12", Password: "x"}, "the password is wrong"},
		{Options{File: "testdata/store.p12"}, "needs a password"},
		{Options{File: "testdata/store.jks", Serving: true}, "needs a password"},
		{Options{File: "testdata/otherkey.jks", Password: "changeit"}, "password differs from the store's"},
		{Options{File: "testdata/plain.pem", Serving: true}, "no private key"},
		{Options{File: dir + "/lone.pem"}, "private key without a certificate"},
		{Options{File: "testdata/plain.pem", Key: dir + "/other.key"}, "other.key:1: its private key does not match the certificate"},
		{Options{File: "testdata/lone.p12", Password: "changeit"}, "as PEM"},
		{Options{File: "testdata/nomac.p12"}, "not protected by a password"},
		{Options{File: dir + "/text", Type: "JKS"}, "it is not JKS"},
		{Options{File: dir + "/short.jks"}, "damaged"},
		{Options{File: dir + "/none"}, "no such file"},
		{Options{File: dir}, "not a regular file"},
		{Options{File: "testdata/store.jks", PasswordFile: dir + "/none.pw"}, "none.pw: no such file"},
	} {
		c.o.At = "gateway.xml:41"
		s, err := Open(c.o)
		if err == nil {
			s.Close()
			t.Errorf("%s: no error, want %q", c.o.File, c.want)
		} else if !strings.Contains(err.Error(), c.want) || !strings.HasPrefix(err.Error(), "gateway.xml:41: ") {
			t.Errorf("%s: %v, want %q", c.o.File, err, c.want)
		}
	}
}

// A damaged store is an error, never a panic, wherever it is cut or changed.
func TestDamagedStore(t *testing.T) {
	for _, file := range []string{"testdata/store.jks", "testdata/trust.jceks", "../../conf/testdata/legacy/keystore.db"} {
		whole, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for n := range whole {
			if c, err := read(whole[:n], nil, ""); err == nil {
				t.Fatalf("%d of %d bytes of %s are taken for a store with %d certificates", n, len(whole), file, len(c.trusted))
			}
			changed := bytes.Clone(whole)
			changed[n] ^= 0xff
			read(changed, nil, "")
			if _, err := read(changed, nil, "changeit"); err == nil {
				t.Fatalf("%s is read with byte %d changed", file, n)
			}
		}
	}
}

func TestChoice(t *testing.T) {
	dir := t.TempDir()
	put(t, dir+"/a.pem", made(t, time.Now().AddDate(1, 0, 0), "first.example.com"))
	put(t, dir+"/b.pem", made(t, time.Now().AddDate(1, 0, 0), "*.example.com", "::1"))
	put(t, dir+"/c.pem", made(t, time.Now().AddDate(1, 0, 0), "www.example.com", "example.org"))
	s := open(t, Options{File: dir + "/a.pem", More: []Options{{File: dir + "/b.pem"}, {File: dir + "/c.pem"}}})
	list := s.Certificates()
	for _, c := range []struct {
		accept, asked string
		want          int
		covered       bool
	}{
		{"", "first.example.com", 0, true},
		{"", "www.example.com", 2, true},
		{"", "WWW.Example.com", 2, true},
		{"", "any.example.com", 1, true},
		{"", "any.any.example.com", 0, false},
		{"", "example.com", 0, false},
		{"", "", 0, false},
		{"example.org", "", 2, false},
		{"example.org", "unknown", 2, false},
		{"example.org", "any.example.com", 1, true},
	} {
		got, err := s.For(c.accept)(&tls.ClientHelloInfo{ServerName: c.asked})
		if err != nil || got != list[c.want] {
			t.Errorf("accept %q, client %q: not certificate %d (%v)", c.accept, c.asked, c.want, err)
		}
		if s.Covers(c.asked) != c.covered {
			t.Errorf("Covers(%q) = %v", c.asked, !c.covered)
		}
	}
	if !s.Covers("[::1]") || !s.Covers("::1") {
		t.Error("address not covered")
	}
}

// A certificate that has expired, which many leave in the store, is given only when there is
// no other: of that name, or with a wildcard.
func TestChoiceBesideExpired(t *testing.T) {
	dir := t.TempDir()
	old, long := time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	put(t, dir+"/store.pem", slices.Concat(made(t, old, "a.example.com"), made(t, long, "a.example.com"),
		made(t, old, "b.example.org"), made(t, long, "*.example.org"), made(t, old, "lone")))
	s := open(t, Options{File: dir + "/store.pem"})
	for host, want := range map[string]int{"a.example.com": 1, "b.example.org": 3, "lone": 4} {
		got, err := s.GetCertificate(&tls.ClientHelloInfo{ServerName: host})
		if err != nil || got != s.Certificates()[want] {
			t.Errorf("%s: not certificate %d (%v)", host, want, err)
		}
		if err := s.Fault(host); (err != nil) != (host == "lone") {
			t.Errorf("Fault(%q): %v", host, err)
		}
	}
}

// A client that names an unknown host still gets a certificate with a key of a kind that it knows.
func TestChoiceOfKey(t *testing.T) {
	s := open(t, Options{File: "testdata/store.p12", Password: "changeit"})
	for _, p := range s.Certificates() {
		suite := tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
		if p.Leaf.PublicKeyAlgorithm == x509.RSA {
			suite = tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
		}
		a, b := net.Pipe()
		defer a.Close()
		defer b.Close()
		go tls.Server(a, &tls.Config{GetCertificate: s.GetCertificate}).Handshake()
		c := tls.Client(b, &tls.Config{ServerName: "unknown", InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}})
		if err := c.Handshake(); err != nil {
			t.Errorf("%v: %v", p.Leaf.PublicKeyAlgorithm, err)
		}
	}
}

// A changed file is used; a damaged one is logged, and the old one stays.
func TestChange(t *testing.T) {
	for name, replace := range map[string]func(t *testing.T, file string, data []byte){
		"written in place": put,
		"renamed":          func(t *testing.T, file string, data []byte) { put(t, file+"~", data); rename(t, file+"~", file) },
		"link of Kubernetes": func(t *testing.T, file string, data []byte) {
			dir := filepath.Dir(file)
			version, err := os.MkdirTemp(dir, "..version")
			if err != nil {
				t.Fatal(err)
			}
			put(t, filepath.Join(version, "tls.pem"), data)
			if err := os.Symlink(filepath.Base(version), dir+"/..new"); err != nil {
				t.Fatal(err)
			}
			rename(t, dir+"/..new", dir+"/..data")
			if _, err := os.Lstat(file); err != nil {
				if err := os.Symlink("..data/tls.pem", file); err != nil {
					t.Fatal(err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := t.TempDir() + "/tls.pem"
			replace(t, file, made(t, time.Now().AddDate(1, 0, 0), "old"))
			log := new(lines)
			s := open(t, Options{File: file, Log: slog.New(slog.NewTextHandler(log, nil))})
			replace(t, file, []byte("-----BEGIN damaged"))
			log.await(t, "the old ones stay in use")
			if !s.Covers("old") {
				t.Error("old certificate gone")
			}
			replace(t, file, made(t, time.Now().AddDate(1, 0, 0), "new"))
			log.await(t, "certificates changed")
			if s.Covers("old") || !s.Covers("new") {
				t.Error("new certificate not in use")
			}
		})
	}
}

// Files that come later are no error, and used when they are there.
func TestLater(t *testing.T) {
	dir := t.TempDir()
	s := open(t, Options{File: "testdata/one.p12", Password: "changeit", More: []Options{
		{File: filepath.Join(dir, "new.pem"), Key: filepath.Join(dir, "new.key"), Serving: true, Later: true},
	}})
	if s.Covers("new.example.com") || !s.Covers("one.example.com") {
		t.Error("covers what is not there, or not what is")
	}
	pair, _, err := Make(time.Now().AddDate(1, 0, 0), "new.example.com")
	if err != nil {
		t.Fatal(err)
	}
	cut := bytes.Index(pair, []byte("-----BEGIN PRIVATE KEY"))
	for name, data := range map[string][]byte{"new.pem": pair[:cut], "new.key": pair[cut:]} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for end := time.Now().Add(10 * time.Second); !s.Covers("new.example.com"); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("new files are not used")
		}
	}
	if _, err := Open(Options{File: filepath.Join(dir, "none.pem"), Serving: true}); err == nil {
		t.Error("a missing file is no error")
	}
}

func TestExpiry(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	log := new(lines)
	s := &Store{log: slog.New(slog.NewTextHandler(log, nil))}
	path := t.TempDir() + "/tls.pem"
	put(t, path, made(t, now.Add(400*day), "h"))
	f := &reloader{s: s, files: []*file{{o: Options{File: path}}}, logged: make(map[string]State)}
	if err := f.load(now, readFile); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		after time.Duration
		want  string
	}{{0, ""}, {371 * day, "days=28"}, {372 * day, ""}, {394 * day, "days=5"}, {395 * day, ""}, {401 * day, "certificate expired"}, {402 * day, ""}} {
		log.take()
		f.warn(now.Add(c.after))
		if got := log.take(); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("after %v: %q, want %q", c.after, got, c.want)
		}
	}
}

// A certificate that is renewed in time, when a third of its life is left, causes no warning.
func TestNoWarningBeforeRenewal(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for _, life := range []time.Duration{day, 6 * day, 45 * day, 90 * day} {
		c := &x509.Certificate{NotBefore: now, NotAfter: now.Add(life)}
		for at, want := range map[time.Duration]State{0: Good, life * 2 / 3: Good, life * 4 / 5: Month, life * 19 / 20: Week, life + 1: Expired} {
			if got := stateOf(c, now.Add(at)); got != want {
				t.Errorf("%v of %v: state %d, want %d", at, life, got, want)
			}
		}
	}
}

func put(t *testing.T, file string, data []byte) {
	t.Helper()
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func rename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// made is a new certificate with its key.
func made(t *testing.T, until time.Time, hosts ...string) []byte {
	t.Helper()
	store, _, err := Make(until, hosts...)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// lines is a log that a test can wait on.
type lines struct {
	mu   sync.Mutex
	text string
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text += string(p)
	return len(p), nil
}

func (l *lines) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := l.text
	l.text = ""
	return text
}

func (l *lines) await(t *testing.T, want string) {
	t.Helper()
	var seen string
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if seen += l.take(); strings.Contains(seen, want) {
			return
		}
	}
	t.Fatalf("no %q in the log: %s", want, seen)
}

// Strict clients, such as Python's from 3.13 on, want to be told who signed.
func TestMadeCertificateNamesItsAuthority(t *testing.T) {
	store, authority, err := Make(time.Now().AddDate(1, 0, 0), "a.example.com")
	if err != nil {
		t.Fatal(err)
	}
	parse := func(text []byte) *x509.Certificate {
		block, _ := pem.Decode(text)
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	if got, want := parse(store).AuthorityKeyId, parse(authority).SubjectKeyId; len(want) == 0 || !bytes.Equal(got, want) {
		t.Errorf("authority key %x, want %x", got, want)
	}
}

// A store with thousands of certificates is read in a time that grows with their number.
func BenchmarkManyCertificates(b *testing.B) {
	issuer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		b.Fatal(err)
	}
	root := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "root"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	var file bytes.Buffer
	add := func(t *x509.Certificate, key *ecdsa.PrivateKey) {
		der, err := x509.CreateCertificate(rand.Reader, t, root, key.Public(), issuer)
		if err != nil {
			b.Fatal(err)
		}
		secret, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			b.Fatal(err)
		}
		pem.Encode(&file, &pem.Block{Type: "CERTIFICATE", Bytes: der})
		pem.Encode(&file, &pem.Block{Type: "PRIVATE KEY", Bytes: secret})
	}
	add(root, issuer)
	made := 0
	for _, n := range []int{500, 5000} {
		for ; made < n; made++ {
			key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
			if err != nil {
				b.Fatal(err)
			}
			host := fmt.Sprintf("h%d.example.com", made)
			add(&x509.Certificate{SerialNumber: big.NewInt(int64(made + 2)), Subject: pkix.Name{CommonName: host}, DNSNames: []string{host}, NotAfter: time.Now().Add(time.Hour)}, key)
		}
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			for b.Loop() {
				if c, err := read(file.Bytes(), nil, ""); err != nil || len(c.pairs) != n+1 {
					b.Fatal(len(c.pairs), err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/certificate")
		})
	}
}

// A countingKey counts how often a certificate is matched against a client.
type countingKey struct {
	crypto.Signer
	uses *int
}

func (k countingKey) Public() crypto.PublicKey {
	*k.uses++
	return k.Signer.Public()
}

func TestUnknownHostDoesNotScanTheStore(t *testing.T) {
	pem := made(t, time.Now().Add(time.Hour), "a.test")
	first, err := tls.X509KeyPair(pem, pem)
	if err != nil {
		t.Fatal(err)
	}
	second, uses := first, 0
	second.PrivateKey = countingKey{first.PrivateKey.(crypto.Signer), &uses}
	var s Store
	s.current.Store(&snapshot{list: []*tls.Certificate{&first, &second}})
	got, _ := s.GetCertificate(&tls.ClientHelloInfo{
		ServerName: "unknown.test", SupportedVersions: []uint16{tls.VersionTLS13}, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256},
	})
	if got != &first || uses > 0 {
		t.Errorf("got the first certificate: %v; the second was examined %d times", got == &first, uses)
	}
}
