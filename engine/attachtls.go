//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
)

// AttachTLS is [Engine.Attach] for a connection that [TLS.Detach] returned: it goes on
// with the keys it has. prefix is plaintext.
func (e *Engine) AttachTLS(nc net.Conn, prefix []byte, open func(*TLS) Handler) error {
	t, socket, unread, unsent := takeBack(nc)
	if t == nil {
		nc.Close()
		return errors.New("engine: attach: the connection was not detached from TLS, or has ended")
	}
	prefix = slices.Concat(prefix, unread)
	return e.nextLoop().attach(socket, func(c *Conn) Handler {
		t.c = c
		c.Write(unsent)
		if !t.ours() {
			t.lib.c = c
		}
		t.begin(open)
		return t
	}, func(*Conn) { t.resume(prefix) })
}

// IsInterruptible reports whether nc, which Detach has returned, can be attached again after a write has timed out. With
// crypto/tls's record layer it cannot.
func IsInterruptible(nc net.Conn) bool {
	switch nc.(type) {
	case *detached, *detachedTLS:
		return true
	}
	return false
}

// takeBack makes a TLS of what [TLS.Detach] has returned, and returns its socket, what
// has been decrypted and not read, and what has been encrypted and not sent. For any other nc there is no TLS.
func takeBack(nc net.Conn) (t *TLS, socket net.Conn, unread, unsent []byte) {
	switch d := nc.(type) {
	case *detachedTLS:
		d.reading.Lock()
		defer d.reading.Unlock()
		d.writing.Lock()
		defer d.writing.Unlock()
		if d.broken != nil && d.unsent == nil || d.err != nil && d.err != io.EOF {
			break
		}
		t = &TLS{lib: d.peer, records: d.records}
		if len(d.in) > 0 {
			t.part = &part{b: slices.Clone(d.in)}
		}
		if d.err == io.EOF {
			t.flags |= endOwed
		}
		d.err, d.broken = net.ErrClosed, net.ErrClosed
		d.records, d.keys = records{}, keys{}
		unsent, d.unsent = d.unsent, nil
		return t, d.Conn, d.plain, unsent
	case *tls.Conn:
		if m, ok := d.NetConn().(*memConn); ok && m.real != nil {
			socket, m.real = m.real, nil
			return &TLS{lib: m}, socket, nil, nil
		}
	}
	return nil, nil, nil, nil
}
