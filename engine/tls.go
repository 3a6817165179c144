//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// A TLS is a conn with TLS between socket and handler: a Handler to the [Conn] below,
// with the methods of a Conn, in tlsconn.go, for the handler above. crypto/tls shakes
// hands. Then the record layer is ours for AEAD ciphers, in the loop's own buffer, and an idle
// conn keeps its secrets only; for others it stays with crypto/tls (see the record layer in
// docs/dev/decisions.md). Methods run on the conn's loop.
type TLS struct {
	c    *Conn
	up   Handler
	lib  *memConn // of crypto/tls; nil or a memory of it once the record layer is ours
	keys *keys    // nil while idle
	part *part    // nil between records
	records
}

// ours reports whether the record layer is ours.
func (t *TLS) ours() bool { return t.suite != 0 }

// Data takes ciphertext.
func (t *TLS) Data(p []byte) {
	switch {
	case t.flags&plainNext != 0:
		t.flags &^= plainNext
		t.up.Data(p)
		t.goOn()
	case t.ours():
		t.open(p)
	case t.lib.meet == nil:
		t.lib.add(p)
		t.pump()
	case t.lib.meet.feed(p):
		t.c.Pause()
	}
}

// open decrypts p, which is ours to change, and delivers all that was in it at once.
func (t *TLS) open(p []byte) {
	if t.flags&endTold != 0 {
		return
	}
	l := t.c.Loop()
	if k := t.part; k != nil {
		if t.extendPart(p) {
			return
		}
		p = l.join(k, p)
		t.part = nil
		defer l.dropPart(k)
	}
	if t.lib != nil && t.lib.tickets && !t.lib.learn(l, &t.records, p) {
		t.lib = nil
	}
	k := &l.keysOf(t).rx
	plain, rest, err := t.records.open(k, p)
	switch {
	case err != nil && t.isFlooded(k):
		t.logFlood()
	case err == io.EOF:
		t.flags |= endOwed
	case err == nil && len(rest) > 0:
		t.part = l.keepPart(rest)
	}
	if len(plain) > 0 {
		t.up.Data(plain)
		if checked.Enabled {
			checked.Fill(plain)
		}
	}
	if err != nil {
		t.end(err)
	}
}

// extendPart appends p to the record that has come in part, and reports true, if that does not complete it.
func (t *TLS) extendPart(p []byte) bool {
	k := t.part
	if n, _ := t.recordLen(k.b); len(k.b) < recordHead || len(k.b)+len(p) >= n {
		return false
	}
	k.b = append(k.b, p...)
	return true
}

// logFlood logs that t is closed for its KeyUpdates or warnings, at most once a second for each loop.
func (t *TLS) logFlood() {
	l := t.c.Loop()
	if now := l.Now(); now.Sub(l.newcomers.floodLog) >= time.Second {
		l.newcomers.floodLog = now
		l.engine.opts.Logger.Warn("connection closed at a limit", "component", "engine",
			"reason", "the peer sent too many TLS key updates or warnings", "client", t.RemoteAddr().String())
	}
}

// held reports that nothing is to be delivered now.
func (t *TLS) held() bool {
	return t.flags&endTold != 0 || t.c.flags&(flagPaused|flagMoving|flagClosing|flagDead) != 0
}

// end tells the handler of the peer's end, or fails with the alert that the peer is owed.
func (t *TLS) end(err error) {
	if t.c.flags&(flagClosing|flagDead) != 0 || t.flags&endTold != 0 {
		return
	}
	if err == io.EOF {
		if t.flags |= endOwed; !t.held() {
			t.flags |= endTold
			t.up.EOF()
		}
		return
	}
	if a, ok := err.(tls.AlertError); ok {
		t.sendAlert(a)
		err = &net.OpError{Op: "local error", Err: a}
	}
	t.fail(err)
}

// fail closes behind the alert that has been written; Closed gets err.
func (t *TLS) fail(err error) {
	if t.lib == nil {
		t.lib = new(memConn)
	}
	t.lib.err = err
	t.endDelivery()
	t.c.Close()
}

// endDelivery delivers nothing more. An EOF that is still owed is dropped, so that HasEOF does not report it.
func (t *TLS) endDelivery() {
	if t.flags&endTold == 0 {
		t.flags = t.flags&^endOwed | endTold
	}
}

// goOn delivers what has been held back.
func (t *TLS) goOn() {
	if !t.ours() {
		t.pump()
		return
	}
	if t.part != nil && !t.held() {
		t.open(nil)
	}
	switch {
	case t.flags&endOwed == 0 || t.held():
	case t.part != nil:
		t.end(io.ErrUnexpectedEOF)
	default:
		t.end(io.EOF)
	}
}

// pump has crypto/tls decrypt, and delivers, until the ciphertext at hand is used up.
func (t *TLS) pump() {
	plain := t.c.Loop().decrypted(t.c)
	for !t.held() {
		n, err := t.lib.conn.Read(plain)
		if n > 0 {
			t.up.Data(plain[:n])
			if checked.Enabled {
				checked.Fill(plain[:n])
			}
		}
		if err == nil {
			continue
		}
		if !errors.As(err, new(wouldBlock)) {
			t.end(err)
		}
		break
	}
	if t.c.flags&flagDead == 0 { // else it may be another's
		t.lib.own()
	}
}

// decrypted is the buffer into which crypto/tls decrypts for c. What a carried conn receives may lie in that of a socket.
func (l *Loop) decrypted(c *Conn) []byte {
	b := &l.plain[0]
	if c.isCarried() {
		b = &l.plain[1]
	}
	if *b == nil {
		*b = make([]byte, maxPlain)
	}
	return *b
}

// shaken continues after the handshake. r is the record layer if it is ours from now on.
func (t *TLS) shaken(err error, r records) {
	if t.c.flags&(flagDead|flagClosing) != 0 {
		return
	}
	l, m := t.c.Loop(), t.lib
	l.current = t.c
	meet, next := m.meet, m.next
	m.meet, m.next = nil, nil
	if err != nil {
		l.count.handshakeErrs++
		if p, ok := err.(*PanicError); ok {
			l.panicked(p)
		}
		t.fail(err)
		return
	}
	l.count.handshakes++
	t.c.SetTimeout(0)
	t.c.Resume()
	t.records = r
	m.tickets = m.tickets && !r.isTLS12() // whose ticket is part of the handshake
	switch {
	case !t.ours():
		m.in, m.eof, m.tickets = meet.in, meet.err != nil, false
	case len(meet.in) > 0:
		t.part = &part{b: meet.in}
	}
	meet.in, meet.sent, meet.secrets, meet.handshake = nil, nil, trafficSecrets{}, nil // crypto/tls may hold on to meet
	if meet.err != nil {
		t.flags |= endOwed
	}
	if t.ours() {
		l.welcome(t)
	}
	t.begin(next)
	if t.ours() {
		t.lib = m.known(r.flags&recordClient != 0)
	}
	t.goOn()
}

// begin asks for the handler.
func (t *TLS) begin(next func(*TLS) Handler) {
	if t.up = next(t); t.up == nil {
		t.Close()
	}
}

// resume delivers what was received before t was attached.
func (t *TLS) resume(prefix []byte) {
	l := t.c.Loop()
	l.current = t.c
	if len(prefix) > 0 && !t.held() {
		t.up.Data(prefix)
	}
	t.goOn()
	l.current = nil
}

// EOF takes the peer's FIN; without a close_notify before it the stream may
// have been cut, and above that is an EOF only between records.
func (t *TLS) EOF() {
	switch {
	case t.ours():
		t.flags |= endOwed
		t.goOn()
	case t.lib.meet != nil:
		t.lib.meet.fail(io.EOF)
	default:
		t.lib.eof = true
		t.pump()
	}
}

// Drained passes the call on.
func (t *TLS) Drained() {
	if t.up != nil {
		t.up.Drained()
	}
}

// Timeout is the handshake's deadline; later it passes the call on. A handler that was set during the handshake decides
// about that deadline too, but not while the wait for a slot accounts for the delay.
func (t *TLS) Timeout() {
	if t.lib != nil && t.lib.meet != nil {
		if s := t.lib.meet.handshake; t.up == nil || s.wasDelayed() {
			if rest := s.remaining(); rest > 0 {
				t.c.SetTimeout(rest)
				return
			}
		}
	}
	if t.up != nil {
		t.up.Timeout()
		return
	}
	t.c.Loop().count.handshakeErrs++
	t.endHandshake(ErrHandshakeTimeout)
	t.c.fail(ErrHandshakeTimeout)
}

// endHandshake tells a handshake under way why it fails.
func (t *TLS) endHandshake(err error) {
	if t.lib != nil && t.lib.meet != nil {
		t.lib.meet.fail(err)
	}
}

// Closed passes the call on, and ends a handshake under way.
func (t *TLS) Closed(err error) {
	t.endHandshake(net.ErrClosed)
	t.forget()
	if t.lib != nil && t.lib.err != nil {
		err = t.lib.err
	}
	if up := t.up; up != nil {
		up.Closed(err)
	}
}

// forget clears the secrets.
func (t *TLS) forget() {
	l := t.c.Loop()
	l.dropKeys(t)
	l.dropPart(t.part)
	t.part = nil
	t.rx, t.tx, t.tails = direction{}, direction{}, nil
	t.endDelivery()
}

// leave gives back what belongs to the loop that t is moved from.
func (t *TLS) leave(l *Loop) {
	l.dropKeys(t)
	if k := t.part; k != nil {
		t.part = &part{b: append([]byte(nil), k.b...)}
		l.dropPart(k)
	}
}

// Moved continues on the new loop.
func (t *TLS) Moved(l *Loop) {
	if m, ok := t.up.(Moved); ok {
		m.Moved(l)
	}
	if t.flags&plainNext == 0 {
		t.goOn()
	}
}
