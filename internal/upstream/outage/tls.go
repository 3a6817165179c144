package outage

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// ErrNoHandshake means that a backend has closed the connection during the TLS handshake. Some servers that do not
// speak TLS react that way.
var ErrNoHandshake = errors.New("it closed the connection during the TLS handshake: does it speak TLS there?")

// alerts explains the TLS alerts with which a backend may reject our handshake (RFC 8446 §6.2).
var alerts = map[tls.AlertError]string{
	40:  "it refused the TLS handshake: it may support none of our ciphers (ssl.ciphers) or groups (kz:ssl.groups), or ask for a client certificate",
	42:  "it does not accept our client certificate, or asks for one that the keystore does not have",
	43:  "it does not accept this kind of client certificate",
	44:  "our client certificate is revoked",
	45:  "our client certificate has expired",
	46:  "it does not accept our client certificate",
	48:  "it does not know the authority of our client certificate",
	70:  "it supports none of our TLS versions: see ssl.protocols",
	71:  "our ciphers are too weak for it: see ssl.ciphers",
	112: "it serves no host of that name",
	116: "it asks for a client certificate: the keystore has none that fits",
}

// tlsReason explains a failed TLS handshake to operators. It returns "" if err is not a TLS error that it recognizes.
func tlsReason(err error) string {
	if notPinned, ok := errors.AsType[NotPinnedError](err); ok {
		return notPinned.Error()
	}
	if remedy := pinRemedy(err); remedy != "" {
		return cmp.Or(handshakeReason(err), "its certificate is not valid") + remedy
	}
	return handshakeReason(err)
}

// handshakeReason explains a failed TLS handshake to operators, without advice on certificate pinning. It returns ""
// for an error that it does not recognize.
func handshakeReason(err error) string {
	var (
		record    tls.RecordHeaderError
		invalid   x509.CertificateInvalidError
		authority x509.UnknownAuthorityError
		name      x509.HostnameError
		remote    *net.OpError
	)
	switch {
	case errors.As(err, &record):
		return "it does not speak TLS on that port"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		if now := time.Now(); now.Before(invalid.Cert.NotBefore) {
			return "its certificate is not valid before " + invalid.Cert.NotBefore.Format(time.DateTime)
		}
		return "its certificate expired on " + invalid.Cert.NotAfter.Format(time.DateTime)
	case errors.As(err, &authority):
		return "its certificate is from an unknown authority: add the authority to the truststore"
	case errors.As(err, &name):
		return fmt.Sprintf("its certificate is not for %s but for %s", name.Host, hosts(name.Certificate))
	case errors.As(err, &remote) && remote.Op == "remote error":
		for alert, message := range alerts {
			if remote.Err.Error() == alert.Error() {
				return message
			}
		}
	case strings.Contains(err.Error(), "tls: server selected unsupported protocol version"):
		return "it supports none of our TLS versions: see ssl.protocols"
	}
	return ""
}

// hosts returns the names and IP addresses for which c is valid.
func hosts(c *x509.Certificate) string {
	list := c.DNSNames
	for _, ip := range c.IPAddresses {
		list = append(list, ip.String())
	}
	if len(list) == 0 {
		return "no host"
	}
	return strings.Join(list, ", ")
}

// Fingerprint returns the SHA-256 hash of c in lowercase hexadecimal.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// A NotPinnedError reports that a backend's certificate matches no pinned fingerprint. Its value is the certificate's
// fingerprint.
type NotPinnedError string

// Error returns a message that tells the operator which fingerprint to add to the configuration.
func (e NotPinnedError) Error() string {
	return "its certificate is not pinned: if the backend has a new one, add " + string(e) + " to kz:connect.fingerprint"
}

// WithoutPinningAdvice wraps a TLS error from a server whose certificate cannot be pinned in the configuration. For a
// self-signed certificate, [Reason] then recommends the truststore instead of a fingerprint. Other errors are returned
// unchanged.
func WithoutPinningAdvice(err error) error {
	if pinRemedy(err) == "" {
		return err
	}
	return unpinnableError{err}
}

type unpinnableError struct{ error }

// Unwrap returns the underlying certificate error.
func (e unpinnableError) Unwrap() error { return e.error }

// pinRemedy returns the advice to append to the error message if err is about a self-signed certificate, and otherwise
// "".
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
