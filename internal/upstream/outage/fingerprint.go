package outage

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
)

// Fingerprint returns the SHA-256 hash of c in lowercase hexadecimal.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// A NotPinnedError reports that a backend's certificate matches no pinned fingerprint. Its value is the certificate's
// fingerprint.
type NotPinnedError string

func (e NotPinnedError) Error() string {
	return "its certificate is not pinned: if the backend has a new one, add " + string(e) + " to kz:connect.fingerprint"
}

// Unpinnable marks err as that of a server to which kz:connect.fingerprint does not apply, so that [Reason] has other advice.
func Unpinnable(err error) error {
	if pinRemedy(err) == "" {
		return err
	}
	return unpinnableError{err}
}

type unpinnableError struct{ error }

func (e unpinnableError) Unwrap() error { return e.error }

// pinRemedy returns the advice to append to the error message if err is about a self-signed certificate, and otherwise "".
func pinRemedy(err error) string {
	failed, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || len(failed.UnverifiedCertificates) == 0 {
		return ""
	}
	leaf := failed.UnverifiedCertificates[0]
	if !bytes.Equal(leaf.RawIssuer, leaf.RawSubject) {
		return ""
	}
	if errors.As(err, new(unpinnableError)) {
		return "; this self-signed certificate must be current, name the host and be in the file of <security><truststore>, which replaces the system's CAs"
	}
	return "; to trust this self-signed certificate, set kz:connect.fingerprint to " + Fingerprint(leaf)
}
