package transport

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
)

// A DialInfo says where a server is and how to reach it. With only Addr set, it is a plain TCP connection.
type DialInfo struct {
	Addr     netip.AddrPort // Addr is the address to dial: a host, a pipe, a forward proxy or a relaying member.
	Path     DialPath       // Path is nil for plain TCP.
	Timeout  time.Duration  // Timeout bounds the connection attempt. Zero selects the default.
	Preamble []byte         // Preamble is sent before TLS and all other data, such as a PROXY protocol header.
	Client   netip.AddrPort // Client is the client address to pass through a reverse tunnel, or zero.
	// IsProbe marks a health check or another query of the gateway itself. It is not counted as a connection, and only
	// its caller times it out.
	IsProbe bool
	// HasAlternative says that another healthy server can take the client, so the TLS handshake gets no extra time.
	HasAlternative bool
	// Pacing is this dial's slot in the server's limit on concurrent dials. It is valid for one dial; see
	// [DialInfo.WithoutPacing].
	Pacing pacing.Ticket
}

// WithoutPacing returns a copy of i for a further connection to the same server, without the pacing ticket.
func (i DialInfo) WithoutPacing() DialInfo {
	i.Pacing = pacing.Ticket{}
	return i
}

// A DialPath is what all connections to one server have in common: the network, source addresses, a proxy or relay, and
// TLS. It is a *dialer.Path, which services pass on without looking into it.
type DialPath interface {
	// CarriesDatagrams reports whether each write is a message of its own.
	CarriesDatagrams() bool
}

// CarriesDatagrams reports whether p carries datagrams. It is false if p is nil.
func CarriesDatagrams(p DialPath) bool { return p != nil && p.CarriesDatagrams() }
