package transport

import (
	"crypto/x509"
	"net/netip"
)

// A Peer says who the client of a [Transport] is, and how that is known. The zero value is a client that has connected
// directly, without a certificate.
type Peer struct {
	NamedBy Source
	Addr    netip.AddrPort // as named; zero for a direct client, whose address takes a system call (Transport.RemoteAddr)
	Via     Transport      // the connection of whoever has named the client, which has a Peer of its own; nil for a direct client
	Trusted bool           // the current request comes from a trusted proxy, or from a member that has proved it

	// Chain is the client's verified certificate with its authorities, and TLSChain that of the TLS handshake, which may
	// be a proxy's. Either may belong to a cluster member, so logins use accept.CertificateOn.
	Chain, TLSChain []*x509.Certificate
}

// IsUnvouchedRelay reports whether another member relays the client without proof of who that is, as in a cluster
// without a key. The client then has the address of that member.
func (p Peer) IsUnvouchedRelay() bool { return p.NamedBy == Header && !p.Trusted }

// A Source is what has named the client of a connection.
type Source uint8

// The sources. Header and Member hold for one request, and the others for the whole connection.
const (
	Socket   Source = iota // the client is the other end of the socket
	Preamble               // the PROXY protocol, or a reverse tunnel
	HTTP2                  // the connection that carries this stream
	Header                 // X-Forwarded-For or Forwarded, or a voucher that has failed
	Member                 // the voucher of a member that relays the request
)

// SenderOf returns the connection of the proxy or member that has named the client of the current request, or t and false.
func SenderOf(t Transport) (sender Transport, isForwarded bool) {
	if p := t.Peer(); p.NamedBy == Header || p.NamedBy == Member {
		return p.Via, true
	}
	return t, false
}
