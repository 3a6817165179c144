package run

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
)

// store is the file with the certificate and key of every server, in that order.
func (b *Bench) store() string { return filepath.Join(b.Out, "store.pem") }

// makeStore makes a new ECDSA key on P-256 and a certificate that it signs itself.
func (b *Bench) makeStore() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	return b.writeStore(key)
}

// makeRSAStore does the same with an RSA key of 2,048 bits.
func (b *Bench) makeRSAStore() error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	return b.writeStore(key)
}

func (b *Bench) writeStore(key crypto.Signer) error {
	now := time.Now()
	c := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()),
		Subject:      pkix.Name{CommonName: "bench"},
		NotBefore:    now.Add(-time.Hour),
		NotAfter:     now.AddDate(0, 3, 0), // kzfast warns of less than 30 days
	}
	for _, addr := range []string{conf.Front, conf.Member, conf.BalanceeTLS} {
		c.IPAddresses = append(c.IPAddresses, netip.MustParseAddrPort(addr).Addr().AsSlice())
	}
	cert, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		return err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return os.WriteFile(b.store(), slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})), 0o600)
}
