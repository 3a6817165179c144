//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/checked"
)

var _ transport.Transport = (*TLS)(nil)

// ConnectionState returns what the handshake agreed on. With our record layer most of it is known
// only in the function given to [Handshaker.Open]: later there are the version, the
// cipher suite and, if the client showed a certificate, all.
func (t *TLS) ConnectionState() tls.ConnectionState {
	switch m := t.lib; {
	case m != nil && m.state != nil:
		return *m.state
	case m != nil && m.conn != nil:
		return m.conn.ConnectionState()
	}
	return tls.ConnectionState{Version: t.version(), HandshakeComplete: true, CipherSuite: suites[t.suite].id}
}

// Peer returns the certificate that the handshake has verified, if any.
func (t *TLS) Peer() (p transport.Peer) {
	if t.lib == nil { // most connections; this runs for each request
		return p
	}
	if chains := t.ConnectionState().VerifiedChains; len(chains) > 0 {
		p.Chain, p.TLSChain = chains[0], chains[0]
	}
	return p
}

// writable reports whether the peer can still be sent something.
func (t *TLS) writable() bool {
	return t.c.flags&flagNoWrite == 0 && (t.ours() || t.lib.meet == nil)
}

// Write is [Conn.Write].
func (t *TLS) Write(p []byte) { t.write(p, (*Conn).Write) }

// Send is [Conn.Send].
func (t *TLS) Send(p []byte) { t.write(p, (*Conn).Send) }

// Lend is Send: each conn has a ciphertext of its own.
func (t *TLS) Lend(p []byte) { t.write(p, (*Conn).Send) }

// write encrypts p, and gives the ciphertext to send in parts of at most four records.
func (t *TLS) write(p []byte, send func(*Conn, []byte)) {
	if checked.Enabled {
		checked.Inspect(p)
	}
	for len(p) > 0 && t.writable() {
		if !t.ours() {
			_, _ = t.lib.conn.Write(p)
			return
		}
		l, n := t.c.Loop(), min(len(p), 4*maxPlain)
		sealed := t.records.seal(&l.keysOf(t).tx, l.sealed[:0], p[:n])
		l.sealed = nil // the carrier of t.c may be TLS too, and must not encrypt into the bytes that it is given
		send(t.c, sealed)
		l.sealed = sealed
		p = p[n:]
	}
}

func (t *TLS) sendAlert(a tls.AlertError) {
	if t.writable() {
		l := t.c.Loop()
		l.sealed = t.sealAlert(&l.keysOf(t).tx, l.sealed[:0], a)
		t.c.Write(l.sealed)
	}
}

// Pending returns the queued bytes of ciphertext.
func (t *TLS) Pending() int { return t.c.Pending() }

// Sending is [Conn.Sending].
func (t *TLS) Sending() bool { return t.c.Sending() }

// Backlog is [Conn.Backlog].
func (t *TLS) Backlog() (mark int64, isBehind bool) { return t.c.Backlog() }

// Unanswered is [Conn.Unanswered].
func (t *TLS) Unanswered() time.Duration { return t.c.Unanswered() }

// WriteSize and ResetStream are those of [Conn]. TLS embeds no defaults, which would hide a new ability of its socket.
func (t *TLS) WriteSize() int               { return t.c.WriteSize() }
func (t *TLS) ResetStream(code uint32) bool { return t.c.ResetStream(code) }

// DeliversWholeReads is [Conn.DeliversWholeReads], but crypto/tls delivers each record by itself.
func (t *TLS) DeliversWholeReads() bool { return t.ours() && t.c.DeliversWholeReads() }

// HasEOF is [Conn.HasEOF], for a close_notify as well.
func (t *TLS) HasEOF() bool { return t.flags&(endOwed|endTold) == endOwed|endTold }

// Congested is [Conn.Congested].
func (t *TLS) Congested() bool { return t.c.Congested() }

// SetHighWater is [Conn.SetHighWater], in bytes of ciphertext.
func (t *TLS) SetHighWater(n int) { t.c.SetHighWater(n) }

// SetLimit is [Conn.SetLimit], in bytes of ciphertext.
func (t *TLS) SetLimit(n int) { t.c.SetLimit(n) }

// Pause is [Conn.Pause].
func (t *TLS) Pause() { t.c.Pause() }

// Resume is [Conn.Resume].
func (t *TLS) Resume() {
	if t.c.flags&flagPaused == 0 {
		return
	}
	t.c.Resume()
	if t.ours() && t.part == nil && t.flags&endOwed == 0 {
		return
	}
	l := t.c.Loop()
	l.Post(func() {
		if t.c.Loop() == l && !t.held() {
			l.current = t.c
			t.goOn()
		}
	})
}

// Close sends a close_notify and is [Conn.Close].
func (t *TLS) Close() {
	t.notifyClose()
	t.c.Close()
}

// CloseFast sends a close_notify and is [Conn.CloseFast].
func (t *TLS) CloseFast() {
	t.notifyClose()
	t.c.CloseFast()
}

// CloseWrite sends a close_notify and is [Conn.CloseWrite].
func (t *TLS) CloseWrite() bool {
	t.notifyClose()
	return t.c.CloseWrite()
}

func (t *TLS) notifyClose() {
	switch {
	case !t.writable():
	case t.ours():
		t.sendAlert(alertCloseNotify)
		t.flags |= closeNotified
	default:
		_ = t.lib.conn.CloseWrite()
	}
}

// Abort is [Conn.Abort].
func (t *TLS) Abort() { t.c.Abort() }

// SetTimeout is [Conn.SetTimeout].
func (t *TLS) SetTimeout(d time.Duration) { t.c.SetTimeout(d) }

// SetHandler is [Conn.SetHandler] for what is above TLS.
func (t *TLS) SetHandler(h Handler) { t.up = h }

// Verify is [Conn.Verify].
func (t *TLS) Verify() { t.c.Verify() }

// CheckReset is [Conn.CheckReset].
func (t *TLS) CheckReset() bool { return t.c.CheckReset() }

// Loop is [Conn.Loop].
func (t *TLS) Loop() *Loop { return t.c.Loop() }

// LocalAddr is [Conn.LocalAddr].
func (t *TLS) LocalAddr() netip.AddrPort { return t.c.LocalAddr() }

// RemoteAddr is [Conn.RemoteAddr].
func (t *TLS) RemoteAddr() netip.AddrPort { return t.c.RemoteAddr() }

// Control is [Conn.Control].
func (t *TLS) Control(fn func(fd int) error) error { return t.c.Control(fn) }

// Move is [Conn.Move]; prefix is plaintext.
func (t *TLS) Move(to *Loop, prefix []byte) {
	if t.c.flags&flagMoving != 0 {
		return
	}
	t.c.Move(to, prefix)
	if t.c.flags&flagMoving != 0 && len(prefix) > 0 {
		t.flags |= plainNext
	}
}

// TLS returns the TLS over c, or nil if there is none or its handshake is still running.
func (c *Conn) TLS() *TLS {
	if t, ok := c.handler.(*TLS); ok && t.up != nil {
		return t
	}
	return nil
}
