package cluster

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"io"
	"math/big"
	"slices"
)

// A callKey is a secret derived from one cluster key, with the self-signed certificate that proves its possession.
type callKey struct {
	secret []byte
	cert   tls.Certificate
}

func newCallKey(secret []byte) callKey {
	key := ed25519.NewKeyFromSeed(secret)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(err) // cannot happen, because the template is constant
	}
	return callKey{secret, tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}}
}

// protocol returns the ALPN protocol name that identifies this key in a connection to the named member.
func (k *callKey) protocol(name string) string {
	h := hmac.New(sha256.New, k.secret)
	io.WriteString(h, name)
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// verifyPeer returns an error unless the peer's certificate has this key's public key. TLS has already verified that
// the peer holds the matching private key.
func (k *callKey) verifyPeer(s *tls.ConnectionState) error {
	theirs, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok || !theirs.Equal(k.cert.PrivateKey.(ed25519.PrivateKey).Public()) {
		return errors.New("the other side has not proved the cluster key")
	}
	return nil
}

// A memberTLS holds the TLS configuration with which members prove a cluster key to each other, for one purpose.
type memberTLS struct {
	keys         []callKey
	serverConfig *tls.Config
}

// newMemberTLS derives separate keys for each purpose, so that a connection for one purpose cannot be used for another.
func newMemberTLS(purpose string, o *Options) *memberTLS {
	l := new(memberTLS)
	for _, secret := range derive(purpose, o.Name, o.Keys) {
		l.keys = append(l.keys, newCallKey(secret))
	}
	name := nameOf(o.Advertise)
	l.serverConfig = &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, ClientAuth: tls.RequireAnyClientCert,
		NextProtos: l.protocols(name),
	}
	l.serverConfig.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		i := slices.IndexFunc(l.serverConfig.NextProtos, func(p string) bool { return slices.Contains(hello.SupportedProtos, p) })
		return &l.keys[max(i, 0)].cert, nil
	}
	l.serverConfig.VerifyConnection = func(s tls.ConnectionState) error { return l.verifyPeer(name, &s) }
	return l
}

func (l *memberTLS) protocols(name string) (list []string) {
	for i := range l.keys {
		list = append(list, l.keys[i].protocol(name))
	}
	return list
}

// chosen returns the key that both sides have negotiated in a connection to the named member, or nil.
func (l *memberTLS) chosen(name string, s *tls.ConnectionState) *callKey {
	i := slices.Index(l.protocols(name), s.NegotiatedProtocol)
	if i < 0 {
		return nil
	}
	return &l.keys[i]
}

func (l *memberTLS) verifyPeer(name string, s *tls.ConnectionState) error {
	k := l.chosen(name, s)
	if k == nil {
		return errors.New("no common cluster key")
	}
	return k.verifyPeer(s)
}

// clientConfig returns the client configuration for a connection to the named member. Use it for only one connection,
// because it remembers the key that the server has chosen, and presents the same one.
func (l *memberTLS) clientConfig(name string) *tls.Config {
	var k *callKey
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: l.protocols(name),
		InsecureSkipVerify: true, // VerifyConnection checks the key instead; there is no CA
		VerifyConnection: func(s tls.ConnectionState) error {
			k = l.chosen(name, &s)
			return l.verifyPeer(name, &s)
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &k.cert, nil },
	}
}
