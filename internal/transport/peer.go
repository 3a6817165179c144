package transport

import (
	"crypto/x509"
	"net/netip"
)

// A Peer identifies the client of a [Transport], and records where that information came from. The zero value is a
// client that has connected directly, without a certificate.
type Peer struct {
	Source  Source
	Addr    netip.AddrPort // Addr is the address reported by Source. It is zero for a direct client; use Transport.RemoteAddr.
	Via     Transport      // Via is the connection of the proxy or member that reported the address, or nil for a direct client.
	Trusted bool           // The current request comes from a trusted proxy, or from an authenticated member.

	// Chain is the client's verified certificate chain. TLSChain is the chain from the TLS handshake, which may be a
	// proxy's. Either may belong to a cluster member instead, so authentication must use accept.CertificateOn rather
	// than these fields.
	Chain, TLSChain []*x509.Certificate
}

// IsUnvouchedRelay reports whether another member relays the client without proof of the client's address, as in a
// cluster without a key. The client then has the address of that member.
func (p Peer) IsUnvouchedRelay() bool { return p.Source == Header && !p.Trusted }

// A Source says where the client address of a connection comes from.
type Source uint8

// The sources of a client address. Header and Member apply to one request, and the others to the whole connection.
const (
	Socket   Source = iota // The client is the socket's remote end.
	Preamble               // The address comes from the PROXY protocol or a reverse tunnel.
	HTTP2                  // The address is that of the HTTP/2 connection that carries the stream.
	Header                 // The address comes from X-Forwarded-For or Forwarded, or a relaying member's claim was not verified.
	Member                 // A relaying cluster member has stated the address, and its claim was verified.
)

// SenderOf returns the connection of the proxy or member that forwarded the current request. For a direct client it
// returns t and false.
func SenderOf(t Transport) (sender Transport, isForwarded bool) {
	if p := t.Peer(); p.Source == Header || p.Source == Member {
		return p.Via, true
	}
	return t, false
}
