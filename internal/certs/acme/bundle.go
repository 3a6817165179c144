package acme

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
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

	// The parse method sets the following fields.
	leaf     *x509.Certificate
	obtained int64 // the time from obtainedMark, or 0
}

// obtainedMark starts a comment after the chain that records when it was obtained, in Unix milliseconds. It breaks
// ties, since some CAs give all certificates of a day the same dates. PEM readers skip the comment, so every release
// stores it and passes it on.
const obtainedMark = "\n# obtained "

// markObtained returns chain with an obtainedMark that is later than that of the previous certificate, even if the
// clocks disagree.
func markObtained(chain []byte, previous *bundle) []byte {
	at := time.Now().UnixMilli()
	if previous != nil {
		at = max(at, previous.obtained+1)
	}
	return fmt.Appendf(bytes.TrimSpace(chain), "%s%d\n", obtainedMark, at)
}

var (
	errPair     = errors.New("the certificate and the key are damaged or do not match")
	errMetadata = errors.New("its metadata is damaged")
)

// parse checks that b is undamaged, whatever its names and dates. Its errors quote nothing of the key.
func (b *bundle) parse() error {
	pair, err := tls.X509KeyPair(b.Chain, b.Key)
	// X509KeyPair silently skips a truncated block.
	if err != nil || len(pair.Certificate) < bytes.Count(b.Chain, []byte("-----BEGIN CERT")) {
		return errPair
	}
	b.leaf = pair.Leaf
	_, mark, _ := bytes.Cut(b.Chain, []byte(obtainedMark))
	b.obtained, _ = strconv.ParseInt(string(bytes.TrimSpace(mark)), 10, 64)
	if json.Unmarshal(b.Meta, new(certmagic.CertificateResource)) != nil {
		return errMetadata
	}
	return nil
}

// verify checks that b can serve host now.
func (b *bundle) verify(host string) error {
	if err := b.parse(); err != nil {
		return err
	}
	if time.Until(b.leaf.NotBefore) > clockSkew || !b.isValid() {
		return fmt.Errorf("it is valid only from %s to %s", b.leaf.NotBefore.Format(time.RFC3339), b.leaf.NotAfter.Format(time.RFC3339))
	}
	return b.leaf.VerifyHostname(host)
}

// isValid reports whether b exists and has not expired.
func (b *bundle) isValid() bool { return b != nil && time.Now().Before(b.leaf.NotAfter) }

// version returns a number that orders the certificates of a host. It is NotBefore and not NotAfter, since a renewal
// may have a shorter lifetime. It is 0 unless b is valid.
func (b *bundle) version() int64 {
	if !b.isValid() {
		return 0
	}
	return b.leaf.NotBefore.Unix()
}

// isNewerThan reports whether b replaces other. Either may be nil.
func (b *bundle) isNewerThan(other *bundle) bool {
	if v, w := b.version(), other.version(); v != w || v == 0 {
		return v > w
	}
	return b.obtained > other.obtained
}
