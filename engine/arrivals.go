//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "net/netip"

// arrivals caches the peer addresses that accept has returned for a loop's latest conns. A client's address is mostly
// needed for its first request, so this saves the getpeername without making idle conns larger.
type arrivals [4 * acceptBatch]arrival

type arrival struct {
	conn *Conn
	peer netip.AddrPort
}

func (a *arrivals) slot(c *Conn) *arrival { return &a[uint32(c.fd)%uint32(len(a))] }

// peer returns the cached address of c. A Unix socket has none.
func (a *arrivals) peer(c *Conn) (netip.AddrPort, bool) {
	s := a.slot(c)
	return s.peer, s.conn == c && s.peer.IsValid()
}

func (a *arrivals) forget(c *Conn) {
	if s := a.slot(c); s.conn == c {
		*s = arrival{}
	}
}

// hasSentNothing reports whether c is known to be a TCP conn that has never been written to. Only the sweep of tracked
// conns clears flagAdvanced, and tracking removes a conn from the arrivals.
func (c *Conn) hasSentNothing(l *Loop) bool {
	_, isNew := l.arrivals.peer(c)
	return isNew && c.flags&flagAdvanced == 0
}
