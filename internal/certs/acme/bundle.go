package acme

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/caddyserver/certmagic"
)

// clockSkew is how far this machine's clock may lag behind the CA's.
const clockSkew = 5 * time.Minute

// A bundle holds the three files that certmagic stores for a host. It is immutable once verified.
type bundle struct {
	Chain []byte `json:"chain"`
	Key   []byte `json:"key"`
	Meta  []byte `json:"meta"`

	leaf *x509.Certificate // set by verify
}

// verify checks that b can serve host now. Its errors quote nothing of the key.
func (b *bundle) verify(host string) error {
	pair, err := tls.X509KeyPair(b.Chain, b.Key)
	if err != nil {
		return errors.New("the certificate and the key are damaged or do not match")
	}
	b.leaf = pair.Leaf
	if time.Until(b.leaf.NotBefore) > clockSkew || !b.isValid() {
		return fmt.Errorf("it is valid only from %s to %s", b.leaf.NotBefore.Format(time.RFC3339), b.leaf.NotAfter.Format(time.RFC3339))
	}
	if json.Unmarshal(b.Meta, new(certmagic.CertificateResource)) != nil {
		return errors.New("its metadata is damaged")
	}
	return b.leaf.VerifyHostname(host)
}

// isValid reports whether b exists and has not expired.
func (b *bundle) isValid() bool { return b != nil && time.Now().Before(b.leaf.NotAfter) }

// version orders the certificates of a host by their start, since a renewal may have a shorter lifetime. It is 0 unless b is valid.
func (b *bundle) version() int64 {
	if !b.isValid() {
		return 0
	}
	return b.leaf.NotBefore.Unix()
}
