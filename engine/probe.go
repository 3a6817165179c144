//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "net/netip"

// DialProbe is Dial for a health check. It has no timeout, and is not watched for silence: its result is what decides
// whether the server is silent.
func (l *Loop) DialProbe(addr netip.AddrPort, open func(*Conn) Handler) {
	var conn *Conn
	l.Dial(addr, 0, func(c *Conn) Handler {
		conn = c
		return open(c)
	})
	if w := l.servers[addr]; w != nil && len(w.conns) > 0 && w.conns[len(w.conns)-1].Conn == conn {
		w.conns = w.conns[:len(w.conns)-1]
	}
}

// Exempt changes the number of conns that do not count for Options.MaxConns, such as health checks. It is safe for any
// goroutine.
func (l *Loop) Exempt(delta int) { l.engine.limits.exempt.Add(int64(delta)) }

// IsConnecting reports whether c was dialed and is not established, or has ended in that state.
func (c *Conn) IsConnecting() bool { return c.flags&flagConnecting != 0 }
