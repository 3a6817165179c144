//go:build linux

package soak

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A roamFault is a way in which a connection fails.
type roamFault int

const (
	noFault     roamFault = iota
	faultReset            // both ends learn of it at once
	faultCut              // the same, after a part of a read or write
	faultSilent           // nothing passes, and neither end is told
	faultLate             // the client gets an error; its last write arrives after it has connected again
	numFaults
)

func (f roamFault) String() string {
	return [numFaults]string{"none", "resets", "cuts within a frame or event", "silent cuts", "late data and late returns"}[f]
}

// roamFaults counts the faults of all clients.
type roamFaults [numFaults]atomic.Int64

// A roamNetwork is the network of one client. It leads to a member of its choice, whatever address is dialed.
type roamNetwork struct {
	owner     *harness.Member
	returnsTo []*harness.Member
	faults    *roamFaults

	mu        sync.Mutex
	hasBegun  bool        // the client has a session
	isFaulty  bool        // connections fail
	forgotten []*roamConn // closed by the client, but still open at the gateway
}

// begin follows the client's first message. Before that, no client can return.
func (n *roamNetwork) begin() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.hasBegun {
		n.hasBegun, n.isFaulty = true, n.faults != nil
	}
}

// heal ends the faults, and delivers what is late.
func (n *roamNetwork) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isFaulty = false
	n.deliverLate()
	for _, c := range n.forgotten {
		c.reset()
	}
	n.forgotten = nil
}

// deliverLate sends the writes that were held back. Held lock: mu.
func (n *roamNetwork) deliverLate() {
	for _, c := range n.forgotten {
		if c.late != nil {
			_ = c.Conn.SetWriteDeadline(time.Now().Add(time.Second))
			_, _ = c.Conn.Write(c.late) // the gateway may have reset it
			c.late = nil
		}
	}
	const kept = 3 // bounds the descriptors of a client
	for ; len(n.forgotten) > kept; n.forgotten = n.forgotten[1:] {
		n.forgotten[0].reset()
	}
}

func (n *roamNetwork) dial(ctx context.Context, _, address string) (net.Conn, error) {
	n.mu.Lock()
	host := n.owner.IP
	if n.hasBegun {
		host = n.returnsTo[rand.N(len(n.returnsTo))].IP
	}
	n.mu.Unlock()
	_, port, _ := net.SplitHostPort(address)
	socket, err := new(net.Dialer).DialContext(ctx, "tcp4", net.JoinHostPort(host, port))
	if err != nil {
		return nil, err
	}
	// A quarter of the connections fail within their handshakes, and late data meets the next one in any phase.
	const handshakeSteps, longestLife = 10, 60
	c := &roamConn{Conn: socket, network: n, failsAt: 1 + rand.N(longestLife), overtakesAt: 1 + rand.N(2*handshakeSteps)}
	if rand.N(4) == 0 {
		c.failsAt = 1 + rand.N(handshakeSteps)
	}
	c.void, _ = net.Pipe()
	return c, nil
}

// A roamConn fails after a number of steps, which are its reads and writes.
type roamConn struct {
	net.Conn
	network *roamNetwork
	void    net.Conn // is read in place of a silent socket, for its deadlines

	// Guarded by network.mu.
	steps, failsAt int
	overtakesAt    int // the step at which the late data of earlier connections arrives
	fault          roamFault
	late           []byte
	isClosed       bool
}

// step returns the fault of c. isNew says that it begins with this step, which would write sent.
func (c *roamConn) step(sent []byte) (fault roamFault, isNew bool) {
	n := c.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.fault != noFault || !n.isFaulty || c.isClosed {
		return c.fault, false
	}
	if c.steps++; c.steps == c.overtakesAt {
		n.deliverLate()
	}
	if c.steps < c.failsAt {
		return noFault, false
	}
	c.fault = []roamFault{faultReset, faultReset, faultCut, faultCut, faultCut, faultSilent}[rand.N(6)]
	if sent != nil && rand.N(2) == 0 {
		c.fault, c.late = faultLate, bytes.Clone(sent)
	}
	n.faults[c.fault].Add(1)
	return c.fault, true
}

func (c *roamConn) Read(p []byte) (int, error) {
	c.network.mu.Lock()
	fault := c.fault
	c.network.mu.Unlock()
	if fault == faultSilent || fault == faultLate {
		return c.void.Read(p)
	}
	n, err := c.Conn.Read(p)
	switch fault, isNew := c.step(nil); fault {
	case noFault:
		return n, err
	case faultSilent, faultLate:
		return c.void.Read(p)
	case faultCut:
		if c.reset(); isNew && n > 1 {
			return 1 + rand.N(n-1), nil
		}
	}
	c.reset()
	return 0, net.ErrClosed
}

func (c *roamConn) Write(p []byte) (int, error) {
	switch fault, isNew := c.step(p); {
	case fault == noFault:
		return c.Conn.Write(p)
	case fault == faultSilent:
		return len(p), nil
	case fault == faultLate:
		c.Close()
	case fault == faultCut && isNew:
		_, _ = c.Conn.Write(p[:rand.N(len(p)+1)])
		c.Conn.Close()
	default:
		c.reset()
	}
	return 0, net.ErrClosed
}

func (c *roamConn) SetDeadline(t time.Time) error {
	_ = c.void.SetDeadline(t)
	return c.Conn.SetDeadline(t)
}

func (c *roamConn) SetReadDeadline(t time.Time) error {
	_ = c.void.SetReadDeadline(t)
	return c.Conn.SetReadDeadline(t)
}

// Close does not reach the gateway over a connection that passes nothing.
func (c *roamConn) Close() error {
	n := c.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.isClosed {
		return nil
	}
	c.isClosed = true
	c.void.Close()
	if n.isFaulty && (c.fault == faultSilent || c.fault == faultLate) {
		n.forgotten = append(n.forgotten, c)
		return c.Conn.SetReadDeadline(time.Unix(1, 0))
	}
	return c.Conn.Close()
}

func (c *roamConn) reset() {
	_ = c.Conn.(*net.TCPConn).SetLinger(0)
	c.Conn.Close()
}
