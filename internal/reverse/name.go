package reverse

import (
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A Name is a URI that an outer service connects to and an inner service accepts.
type Name struct {
	URI       string         // canonical form, which the gateways compare
	Label     string         // as configured, for logs
	Port      uint16         // sent with the name in a SOCKS BIND; 0 for a pipe:// URI
	Addr      netip.AddrPort // the name's pseudo-address within this process; see [engine.PipeAddr]
	Datagrams bool           // the byte stream consists of datagrams with a 2-byte length prefix
	Keys      []Key

	clients atomic.Int64
	served  atomic.Uint64
}

// An OuterName is a name at the outer gateway. Its methods are safe for any goroutine.
type OuterName struct {
	Name
	From         []string      // certificate names and "key:ID" entries that may bind the name; nil allows any
	Certificate  bool          // binding requires a trusted certificate
	Timeout      time.Duration // how long a client waits for a tunnel
	Alternatives []*OuterName  // clients fail over instead of waiting while one of these has a tunnel

	index    int          // the index in OuterOptions.Names
	tunnels  atomic.Int64 // the number of tunnels that accept clients
	waiting  atomic.Int64 // clients that no inner gateway has accepted yet
	perLoop  []loopCounts
	lastLoss atomic.Pointer[tunnelLoss]

	retries, timedOut, turnedAway atomic.Uint64
	totalWait                     atomic.Int64 // the total waiting time of served clients, in nanoseconds
}

// loopCounts publishes the lengths of a [waitQueue] to the other loops.
type loopCounts struct{ waiters, idle atomic.Int64 }

// A tunnelLoss records how a name lost its last tunnel.
type tunnelLoss struct {
	state State // Draining, Silent, or Unbound if the tunnel closed
	peer  netip.Addr
	at    time.Time
}

// HasTunnel reports whether any tunnel accepts clients for the name.
func (n *OuterName) HasTunnel() bool { return n.tunnels.Load() > 0 }

// reconnectGrace is how long an inner gateway may need to replace a silent connection.
const reconnectGrace = time.Second

// ShouldAdvertise reports whether balancers should send clients here: the name has a tunnel, or one is reconnecting.
func (n *OuterName) ShouldAdvertise() bool {
	loss := n.lastLoss.Load()
	return n.HasTunnel() || loss != nil && loss.state == Silent && time.Since(loss.at) < reconnectGrace
}

// shouldFailOver reports whether the name has no tunnel while one of its alternatives has.
func (n *OuterName) shouldFailOver() bool {
	return !n.HasTunnel() && slices.ContainsFunc(n.Alternatives, (*OuterName).HasTunnel)
}

// noTunnelError returns the error for a client that gets no tunnel.
func (n *OuterName) noTunnelError() error {
	why := "none has bound it since this gateway was started"
	switch loss := n.lastLoss.Load(); {
	case n.HasTunnel():
		why = fmt.Sprintf("none responded within %v", n.Timeout)
	case loss != nil && loss.state == Draining:
		why = fmt.Sprintf("the last one, %s, has accepted no clients for %.0f s: it is draining or full, or its service is stopped or has no backend", loss.peer, time.Since(loss.at).Seconds())
	case loss != nil:
		why = fmt.Sprintf("the last one, %s, disconnected %.0f s ago", loss.peer, time.Since(loss.at).Seconds())
	}
	return outage.Unavailable("no inner gateway for " + n.Label + ": " + why)
}

// An InnerName is a name at the inner gateway.
type InnerName struct {
	Name
	RawURI string // as sent in a SOCKS BIND
	// Ready reports whether a new client would be served. Every loop calls it, on each tick and for each client.
	Ready func() bool
	// Open starts serving a client.
	Open func(c *engine.Conn, client netip.AddrPort) engine.Handler
}

func (n *InnerName) accept(conn *engine.Carried, client netip.AddrPort) {
	n.served.Add(1)
	conn.Accept(n.Addr, func(c *engine.Conn) engine.Handler { return n.Open(c, client) })
}
