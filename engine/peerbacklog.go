//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

// Backlog reports whether written bytes wait for the peer to make room, and a mark that grows as the peer receives
// them. Where the kernel does not count acknowledged bytes, the mark grows only while the backlog shrinks.
func (c *Conn) Backlog() (mark int64, isBehind bool) {
	pending := c.Pending()
	if c.fd < 0 {
		return -int64(pending), pending > 0
	}
	if s := sysAckState(int(c.fd)); s.established {
		return int64(s.acked), pending > 0 || s.hasUnsent
	}
	return -int64(pending + c.unacked()), pending > 0
}
