//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// wouldBlock is the error of an empty memConn on a loop. After an error that is a
// temporary net.Error crypto/tls keeps its partial record and continues with the
// next Read. Go does not promise this; TestTLSResumes checks it.
type wouldBlock struct{}

func (wouldBlock) Error() string   { return "engine: nothing to read yet" }
func (wouldBlock) Timeout() bool   { return false }
func (wouldBlock) Temporary() bool { return true }

// A memConn is the net.Conn that crypto/tls reads and writes. During the handshake
// its Read blocks the handshake's goroutine until the loop feeds it. Then it is
// used on the loop alone, reads what the loop has received, and never blocks.
type memConn struct {
	c    *Conn
	conn *tls.Conn
	next func(*TLS) Handler // until it has been called
	in   []byte             // ciphertext that crypto/tls has not read
	lent bool               // in may lie in the loop's buffer
	eof  bool               // no more ciphertext will come
	meet *meeting

	tickets bool // see learn

	// What may outlive conn.
	state *tls.ConnectionState
	err   error // why the TLS has failed
}

// known returns what is kept of m when the record layer is ours: nothing, unless the peer is
// a client that has shown a certificate, or crypto/tls is to read session tickets.
func (m *memConn) known(client bool) *memConn {
	if m.tickets {
		return m
	}
	s := m.conn.ConnectionState()
	if client || len(s.PeerCertificates) == 0 {
		return nil
	}
	return &memConn{state: &s}
}

// learn has crypto/tls read the whole records at the front of p, beside our record layer,
// as long as they are session tickets: it keeps them for the next conn. It reports false
// at the first record that is none.
func (m *memConn) learn(l *Loop, r *records, p []byte) bool {
	for {
		n, err := r.recordLen(p)
		if err != nil || len(p) < n {
			return err == nil
		}
		m.in, p = p[:n], p[n:]
		if n, err := m.conn.Read(l.decrypted(m.c)); n > 0 || !errors.As(err, new(wouldBlock)) {
			return false
		}
	}
}

// A meeting passes bytes from the loop to the handshake's goroutine.
type meeting struct {
	sync.Mutex
	more   sync.Cond
	local  net.Addr // asked once, by the loop
	remote net.Addr
	in     []byte
	err    error // ends Read once in is used up
	paused bool  // the loop stopped reading because in is long
	left   int   // bytes of the record being read

	handshake *handshake // never written while the handshake lasts

	// Owned by the handshake's goroutine.
	secrets trafficSecrets
	sent    [][]byte
	alert   tls.AlertError // the peer's last in plain text; 0 for none
}

// meetingMax is how many bytes the loop reads ahead of the handshake.
const meetingMax = 64 << 10

func newMeeting(c *Conn, s *handshake) *meeting {
	m := &meeting{handshake: s, local: net.TCPAddrFromAddrPort(c.LocalAddr()), remote: net.TCPAddrFromAddrPort(c.RemoteAddr())}
	m.more.L = m
	return m
}

// feed gives p to the goroutine; true means that it has enough for now.
func (m *meeting) feed(p []byte) (full bool) {
	m.Lock()
	defer m.Unlock()
	m.in = append(m.in, p...)
	m.paused = len(m.in) >= meetingMax
	m.more.Signal()
	if m.handshake.awaitsHello() {
		m.handshake.receive(m.in)
	}
	return m.paused
}

func (m *meeting) fail(err error) {
	m.handshake.cancel(err)
	m.Lock()
	defer m.Unlock()
	if m.err == nil {
		m.err = err
	}
	m.more.Signal()
}

// read gives crypto/tls one record at a time, so that it never reads past the end of the
// handshake.
func (m *meeting) read(p []byte, c *Conn) (int, error) {
	m.Lock()
	defer m.Unlock()
	for len(m.in) == 0 || m.left == 0 && len(m.in) < recordHead && m.err == nil {
		if m.err != nil {
			return 0, m.err
		}
		m.handshake.h.slots.yield()
		m.more.Wait()
		m.Unlock()
		m.handshake.h.slots.resume()
		m.handshake.letLoopsRun()
		m.Lock()
	}
	if m.left == 0 {
		m.left = len(m.in)
		if len(m.in) >= recordHead {
			m.left = recordHead + int(binary.BigEndian.Uint16(m.in[3:]))
		}
		if m.in[0] == recordAlert && m.left == recordHead+2 && len(m.in) >= m.left {
			m.alert = tls.AlertError(m.in[recordHead+1])
		}
	}
	n := copy(p[:min(len(p), m.left)], m.in)
	m.secrets.hear(p[:n])
	m.in = m.in[n:]
	m.left -= n
	if m.paused && len(m.in) < recordHead {
		m.paused = false
		c.Loop().Post(c.Resume)
	}
	return n, nil
}

// Read implements net.Conn.
func (m *memConn) Read(p []byte) (int, error) {
	if m.meet != nil {
		return m.meet.read(p, m.c)
	}
	if len(m.in) > 0 {
		n := copy(p, m.in)
		m.in = m.in[n:]
		return n, nil
	}
	if m.eof {
		return 0, io.EOF
	}
	return 0, wouldBlock{}
}

// Write implements net.Conn. On the loop the bytes are only gathered; a failure is
// reported to the handler, not here.
func (m *memConn) Write(p []byte) (int, error) {
	switch {
	case m.meet != nil:
		own := append([]byte(nil), p...)
		m.meet.sent = append(m.meet.sent, own)
		if !m.c.Loop().Post(func() { m.c.Write(own) }) {
			return 0, ErrStopped
		}
	case m.tickets: // our record layer answers
	default:
		m.c.Write(p)
	}
	return len(p), nil
}

// add lends p to crypto/tls, behind what it has not read yet.
func (m *memConn) add(p []byte) {
	if m.lent = m.lent || len(m.in) == 0; len(m.in) > 0 {
		p = append(m.in, p...)
	}
	m.in = p
}

// own copies what the loop has lent, so that it outlives the call.
func (m *memConn) own() {
	switch {
	case len(m.in) == 0:
		m.in = nil
	case m.lent: // only once, however often the handler pauses
		m.in = append([]byte(nil), m.in...)
	}
	m.lent = false
}

// Close implements net.Conn; on the loop the conn is closed by its TLS.
func (m *memConn) Close() error { return nil }

// LocalAddr implements net.Conn.
func (m *memConn) LocalAddr() net.Addr {
	if m.meet != nil {
		return m.meet.local
	}
	return net.TCPAddrFromAddrPort(m.c.LocalAddr())
}

// RemoteAddr implements net.Conn.
func (m *memConn) RemoteAddr() net.Addr {
	if m.meet != nil {
		return m.meet.remote
	}
	return net.TCPAddrFromAddrPort(m.c.RemoteAddr())
}

// SetDeadline implements net.Conn; on the loop the wheel holds all deadlines.
func (m *memConn) SetDeadline(time.Time) error { return nil }

// SetReadDeadline implements net.Conn.
func (m *memConn) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline implements net.Conn.
func (m *memConn) SetWriteDeadline(time.Time) error { return nil }
