//go:build linux

package resume

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A network carries the connections of clients to one member at a time.
type network struct {
	t    *testing.T
	addr string

	mu     sync.Mutex
	member string     // gets new connections; "" while the network is down
	conns  []net.Conn // both sides
	losing bool       // bytes from the member no longer arrive
	lost   int        // reads that did not arrive whole since then
	silent []net.Conn // nothing from the member arrives on these
}

func newNetwork(t *testing.T, ip string) *network {
	n := &network{t: t}
	n.addr = harness.NewServer(t, ip, n.carry).Addr
	t.Cleanup(n.reset)
	return n
}

// leadTo brings the network up, and sends new connections to m.
func (n *network) leadTo(m *harness.Member) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.member, n.losing, n.lost = m.Addr(), false, 0
}

// cut loses bytes that the member has sent, from the middle of an event or frame on, and then resets every connection.
// The network stays down.
func (n *network) cut() {
	n.t.Helper()
	n.mu.Lock()
	n.member, n.losing = "", true
	n.mu.Unlock()
	harness.Eventually(n.t, harness.Patience, func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.lost > 0
	}, "the member sends nothing that could be lost")
	n.reset()
}

// silence loses all that the member sends on the present connections, and tells nobody. New connections work.
func (n *network) silence() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.silent = slices.Clone(n.conns)
}

func (n *network) reset() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		_ = c.(*net.TCPConn).SetLinger(0) // it may be closed already
	}
	// Only now, because pass closes the other side at once, and a member takes a FIN behind a request for a half-close.
	for _, c := range n.conns {
		_ = c.Close()
	}
	n.conns = nil
}

func (n *network) carry(client net.Conn) {
	member := n.connect(client)
	if member == nil {
		_ = client.Close()
		return
	}
	defer client.Close()
	defer member.Close()
	var requests sync.WaitGroup
	requests.Go(func() { pass(member, client, func(b []byte) []byte { return b }) })
	pass(client, member, func(b []byte) []byte { return n.arriving(client, b) })
	requests.Wait()
}

// connect returns nil while the network is down.
func (n *network) connect(client net.Conn) net.Conn {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.member == "" {
		return nil
	}
	member, err := new(net.Dialer).DialContext(n.t.Context(), "tcp4", n.member)
	if err != nil {
		return nil
	}
	n.conns = append(n.conns, client, member)
	return member
}

// arriving returns the part of b that reaches the client.
func (n *network) arriving(client net.Conn, b []byte) []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	if slices.Contains(n.silent, client) {
		return nil
	}
	if !n.losing {
		return b
	}
	if n.lost++; n.lost > 1 {
		return nil
	}
	return bytes.TrimRight(b[:len(b)/2], "\n") // fetch-event-source loses an event that is cut between its last two bytes
}

// pass copies one direction. A FIN stays a FIN: closing would reset a peer that is still sending, before it has read the rest.
func pass(to, from net.Conn, arriving func([]byte) []byte) {
	buffer := make([]byte, 32<<10)
	for {
		size, err := from.Read(buffer)
		if errors.Is(err, io.EOF) {
			_ = to.(*net.TCPConn).CloseWrite()
			return
		}
		if err == nil {
			_, err = to.Write(arriving(buffer[:size]))
		}
		if err != nil {
			_, _ = to.Close(), from.Close()
			return
		}
	}
}
