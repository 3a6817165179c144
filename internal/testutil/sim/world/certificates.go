//go:build linux

package world

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Certificates are valid from long before a world's first day, 2000-01-01, until long after it.
var (
	validFrom  = time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC)
	validUntil = time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
)

// Keys and certificates are shared by all worlds. They use no random numbers, so a world behaves alike whether it is the first or not.
var (
	authorityKey = sync.OnceValue(func() *ecdsa.PrivateKey { return keyOf("authority") })
	serverKey    = sync.OnceValue(func() *ecdsa.PrivateKey { return keyOf("server") })
	authority    = sync.OnceValue(func() *x509.Certificate {
		self := &x509.Certificate{
			SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "simulation"}, NotBefore: validFrom, NotAfter: validUntil,
			IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		}
		return testkit.Must(x509.ParseCertificate(sign(self, self, authorityKey())))
	})
	issued = make(map[string][]byte)
)

func keyOf(name string) *ecdsa.PrivateKey {
	secret := sha256.Sum256([]byte(name))
	return testkit.Must(ecdsa.ParseRawPrivateKey(elliptic.P256(), secret[:]))
}

// sign passes no source of randomness, so the signature is that of RFC 6979.
func sign(c, issuer *x509.Certificate, key *ecdsa.PrivateKey) []byte {
	return testkit.Must(x509.CreateCertificate(nil, c, issuer, key.Public(), authorityKey()))
}

// Certificate writes a certificate for servers and clients, and its key, as PEM files. It does not expire if notAfter is zero.
func (w *World) Certificate(notAfter time.Time, names ...string) (certFile, keyFile string) {
	if notAfter.IsZero() {
		notAfter = validUntil
	}
	id := fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, notAfter.Unix(), names)))
	if issued[id] == nil {
		issued[id] = issue(notAfter, names)
	}
	return w.writePEM(id+".crt", "CERTIFICATE", issued[id]), w.writePEM("server.key", "PRIVATE KEY", testkit.Must(x509.MarshalPKCS8PrivateKey(serverKey())))
}

func issue(notAfter time.Time, names []string) []byte {
	c := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: names[0]}, NotBefore: validFrom, NotAfter: notAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, name)
		}
	}
	return sign(c, authority(), serverKey())
}

// CAFile returns the PEM file of the authority that issues all certificates.
func (w *World) CAFile() string { return w.writePEM("ca.crt", "CERTIFICATE", authority().Raw) }

// ClientTLS returns a new configuration that trusts the authority.
func (*World) ClientTLS() *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(authority())
	return &tls.Config{RootCAs: roots}
}

func (w *World) writePEM(name, kind string, der []byte) (path string) {
	path = filepath.Join(w.dir, name)
	if _, err := os.Stat(path); err != nil {
		w.writeFile(path, string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
	}
	return path
}

func (w *World) writeFile(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		w.Fatalf("setup", "%v", err)
	}
}
