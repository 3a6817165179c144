package trust

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"math/big"
	"slices"
	"strings"
	"time"
)

// MemberProtocol is the ALPN protocol (RFC 7301) that a member offers when it relays a client. The listener then
// requests a cluster certificate instead of a client certificate.
const MemberProtocol = "kzfast-member"

// DeriveKeys derives a 32-byte key for a single purpose from each cluster key.
func DeriveKeys(clusterKeys [][]byte, purpose string) (derived [][]byte) {
	for _, k := range clusterKeys {
		b, err := hkdf.Key(sha256.New, k, nil, purpose, sha256.Size)
		if err != nil {
			panic(err) // the length is within HKDF's limit
		}
		derived = append(derived, b)
	}
	return derived
}

// A Membership uses the cluster keys to prove that a relay comes from a member. Certificates from public authorities
// cannot do that, because they are not valid for client authentication.
type Membership struct {
	leaves []tls.Certificate // one for each key
	roots  *x509.CertPool
}

// authorityName is the prefix of the common name of the CA that is derived from each cluster key.
const authorityName = "kzfast cluster "

// NewMembership derives a member certificate from each cluster key. It returns nil if there are no keys.
func NewMembership(clusterKeys [][]byte) *Membership {
	if len(clusterKeys) == 0 {
		return nil
	}
	m := &Membership{roots: x509.NewCertPool()}
	for _, seed := range DeriveKeys(clusterKeys, "kzfast member certificate") {
		key := ed25519.NewKeyFromSeed(seed)
		public := sha256.Sum256(key.Public().(ed25519.PublicKey))
		template := &x509.Certificate{ // identical on all members in every field that is compared
			SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: authorityName + hex.EncodeToString(public[:8])}, SubjectKeyId: public[:20],
			NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // independent of clocks
			IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		}
		root := sign(template, template, key)
		leaf := sign(&x509.Certificate{
			SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "member"}, NotBefore: template.NotBefore, NotAfter: template.NotAfter,
			KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		}, root, key)
		m.roots.AddCert(root)
		m.leaves = append(m.leaves, tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf})
	}
	return m
}

func sign(template, parent *x509.Certificate, key ed25519.PrivateKey) *x509.Certificate {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), key)
	if err == nil {
		template, err = x509.ParseCertificate(der)
	}
	if err != nil {
		panic(err) // the template is fixed
	}
	return template
}

// ConfigureClient makes relays that use config present a member certificate. Listeners that do not request one
// get the certificate that config already had.
func (m *Membership) ConfigureClient(config *tls.Config) {
	if m == nil {
		return
	}
	config.NextProtos = []string{MemberProtocol, "http/1.1"}
	fallback := config.GetClientCertificate
	config.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		for i := range m.leaves {
			if len(r.AcceptableCAs) > 0 && r.SupportsCertificate(&m.leaves[i]) == nil {
				return &m.leaves[i], nil
			}
		}
		return fallback(r)
	}
}

// ConfigureServer makes a listener that requests client certificates verify members against the cluster's CAs.
func (m *Membership) ConfigureServer(config *tls.Config) {
	if m == nil || config.ClientAuth == tls.NoClientCert {
		return
	}
	forMembers := config.Clone()
	forMembers.ClientCAs, forMembers.GetConfigForClient = m.roots, nil
	fallback := config.GetConfigForClient
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(h.SupportedProtos, MemberProtocol) {
			return forMembers, nil
		}
		if fallback == nil {
			return nil, nil
		}
		return fallback(h)
	}
}

// IsMember reports whether a verified chain belongs to a member, which vouches for its clients and is not one itself.
func IsMember(chain []*x509.Certificate) bool {
	return strings.HasPrefix(chain[len(chain)-1].Subject.CommonName, authorityName)
}
