// Package testkit has what tests of several packages need: a log that is read while it is written, and
// certificates.
package testkit

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A Log keeps what was logged. Safe for any goroutine.
type Log struct {
	mu sync.Mutex
	b  strings.Builder
}

// Logger writes all levels into l.
func (l *Log) Logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// Write implements [io.Writer].
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

// String is all that was logged.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// Messages are the texts of the lines behind the first bytes, without their attributes; double quotes in them
// are single ones.
func (l *Log) Messages(from int) (list []string) {
	for line := range strings.SplitSeq(l.String()[from:], "\n") {
		_, msg, ok := strings.Cut(line, "msg=")
		if !ok {
			continue
		}
		if quoted, found := strings.CutPrefix(msg, `"`); found {
			msg, _, _ = strings.Cut(strings.ReplaceAll(quoted, `\"`, `'`), `"`)
		}
		list = append(list, msg)
	}
	return list
}

// Lacks gives the first message of want that does not follow the others behind the first bytes; "" when all are there.
func (l *Log) Lacks(from int, want ...string) string {
	got := l.Messages(from)
	for _, w := range want {
		i := slices.Index(got, w)
		if i < 0 {
			return w
		}
		got = got[i+1:]
	}
	return ""
}

// An Identity is a key with a certificate that it signed itself.
type Identity struct {
	Cert tls.Certificate
	PEM  []byte // both
}

// NewIdentity makes one for hosts, of which the first is its name.
func NewIdentity(hosts ...string) *Identity {
	return IdentityUntil(time.Now().AddDate(1, 0, 0), hosts...)
}

// IdentityUntil makes one that expires.
func IdentityUntil(end time.Time, hosts ...string) *Identity { return identity(end, nil, hosts) }

// ServerIdentity makes one that clients cannot show, as public authorities do.
func ServerIdentity(hosts ...string) *Identity {
	return identity(time.Now().AddDate(1, 0, 0), []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, hosts)
}

func identity(end time.Time, uses []x509.ExtKeyUsage, hosts []string) *Identity {
	from := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: hosts[0]},
		NotBefore: end.AddDate(-2, 0, 0), NotAfter: end, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign, ExtKeyUsage: uses,
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			from.IPAddresses = append(from.IPAddresses, ip)
		} else {
			from.DNSNames = append(from.DNSNames, h)
		}
	}
	key := Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	der := Must(x509.CreateCertificate(rand.Reader, from, from, &key.PublicKey, key))
	return &Identity{
		tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key},
		append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
			pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: Must(x509.MarshalPKCS8PrivateKey(key))})...),
	}
}

// Must gives v, and panics with an error.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Patience bounds the wait for what must happen, on a busy machine too.
const Patience = 30 * time.Second

// Eventually waits until cond holds.
func Eventually(t testing.TB, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(Patience); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if cond() {
			return
		}
	}
	t.Fatalf("not within %v: %s", Patience, what)
}
