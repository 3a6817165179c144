// Package dialinfo has the value that describes one outgoing connection. Services fill it in, and package dialer
// connects it. It is a package of its own so that both, and the fake loop of tests, can name it.
package dialinfo

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/util/pacing"
)

// An Info says where a server is and how to reach it. With only Addr set, it is a plain TCP connection.
type Info struct {
	Addr     netip.AddrPort // of a host, a pipe, a forward proxy or a member that relays
	Path     Path           // nil for plain TCP
	Timeout  time.Duration  // for the connect; 0 is the default
	Preamble []byte         // precedes TLS and all that is written, as a PROXY protocol header does
	Client   netip.AddrPort // whom a tunnel names to its other end; zero for nobody
	// IsProbe marks a health check or another query of the gateway itself. It does not count as a connection, and only its caller ends it for being slow.
	IsProbe bool
	// Pacing is the place of this one dial in the window of the server; see [Info.Again].
	Pacing pacing.Ticket
}

// Again returns i for another connection to the same server, which is not paced.
func (i Info) Again() Info {
	i.Pacing = pacing.Ticket{}
	return i
}

// A Path is what all connections to one server have in common: the network, source addresses, a proxy or relay, and TLS.
// It is a *dialer.Path, which services pass on without looking into it.
type Path interface {
	// CarriesDatagrams reports whether each write is a message of its own.
	CarriesDatagrams() bool
}

// CarriesDatagrams is that method of p, which may be nil.
func CarriesDatagrams(p Path) bool { return p != nil && p.CarriesDatagrams() }
