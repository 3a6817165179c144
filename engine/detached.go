//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// Detach is [Conn.Detach] and keeps everything that was received and not delivered. The
// net.Conn is a *tls.Conn where crypto/tls has the record layer. [Engine.AttachTLS] takes
// it back.
func (t *TLS) Detach() (net.Conn, error) {
	if !t.ours() && t.lib.meet != nil {
		return nil, ErrPending
	}
	nc, err := t.c.Detach()
	if err != nil {
		return nil, err
	}
	if !t.ours() {
		t.lib.own()
		t.lib.real = nc
		return t.lib.conn, nil
	}
	if t.lib != nil && t.lib.tickets {
		t.lib = nil
	}
	d := &detachedTLS{Conn: nc, peer: t.lib, records: t.records}
	if t.part != nil {
		d.decrypt(slices.Clone(t.part.b))
	}
	if t.flags&endOwed != 0 && d.err == nil {
		d.err = io.EOF
	}
	t.forget()
	return d, nil
}

// A detachedTLS continues the record layer of a conn in calls that block, for an owner
// such as net/http. Like every net.Conn it is safe for any goroutine.
type detachedTLS struct {
	net.Conn          // the socket
	peer     *memConn // [TLS].lib

	reading sync.Mutex // held during Read, for what follows
	buf     []byte
	in      []byte // end of buf: received and not decrypted
	plain   []byte // part of buf: decrypted and not read
	err     error  // comes behind plain

	writing sync.Mutex // held during Write, for what follows
	out     []byte
	broken  error  // a write failed: the peer understands nothing that follows
	unsent  []byte // the end of out, if that write has timed out

	mu      sync.Mutex // locked last, for what follows
	records records
	keys    keys
}

// ConnectionState is [TLS.ConnectionState].
func (d *detachedTLS) ConnectionState() tls.ConnectionState {
	d.mu.Lock()
	defer d.mu.Unlock()
	return (&TLS{lib: d.peer, records: d.records}).ConnectionState()
}

// readStep is how much room there is for a read at least.
const readStep = 4 << 10

// Read implements [net.Conn].
func (d *detachedTLS) Read(p []byte) (int, error) {
	d.reading.Lock()
	defer d.reading.Unlock()
	if len(p) == 0 {
		return 0, nil
	}
	for len(d.plain) == 0 {
		if d.err != nil {
			return 0, d.err
		}
		if err := d.receive(); err != nil {
			return 0, err
		}
	}
	n := copy(p, d.plain)
	d.plain = d.plain[n:]
	return n, nil
}

// receive reads once from the socket, whose errors may pass, as that of a deadline does.
func (d *detachedTLS) receive() error {
	d.buf = slices.Grow(append(d.buf[:0], d.in...), readStep)
	d.in = d.buf
	n, err := d.Conn.Read(d.buf[len(d.buf):cap(d.buf)])
	if n == 0 {
		if err == io.EOF && len(d.in) > 0 {
			return io.ErrUnexpectedEOF
		}
		return err
	}
	d.decrypt(d.buf[:len(d.buf)+n])
	return nil
}

func (d *detachedTLS) decrypt(p []byte) {
	d.mu.Lock()
	d.plain, d.in, d.err = d.records.open(&d.keys.rx, p)
	d.mu.Unlock()
	if a, ok := d.err.(tls.AlertError); ok {
		if record := d.lastRecord(a); record != nil {
			_ = d.Conn.SetWriteDeadline(time.Now().Add(time.Second))
			_, _ = d.Conn.Write(record)
		}
		d.err = &net.OpError{Op: "local error", Err: a}
	}
}

// Write implements [net.Conn]. After a timeout n includes what has been encrypted but not sent: [Engine.AttachTLS] sends it.
func (d *detachedTLS) Write(p []byte) (n int, err error) {
	d.writing.Lock()
	defer d.writing.Unlock()
	for len(p) > 0 && d.broken == nil {
		k := min(len(p), 4*maxPlain)
		d.mu.Lock()
		d.out = d.records.seal(&d.keys.tx, d.out[:0], p[:k])
		d.mu.Unlock()
		var sent int
		sent, d.broken = d.Conn.Write(d.out)
		if errors.Is(d.broken, os.ErrDeadlineExceeded) {
			d.unsent = d.out[sent:]
		}
		if d.broken == nil || d.unsent != nil {
			n += k
		}
		p = p[k:]
	}
	return n, d.broken
}

// lastRecord seals an alert as the last record. It returns nil if a Write is under way or has failed.
func (d *detachedTLS) lastRecord(a tls.AlertError) []byte {
	if !d.writing.TryLock() {
		return nil
	}
	defer d.writing.Unlock()
	if d.broken != nil {
		return nil
	}
	d.broken = net.ErrClosed
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.records.sealAlert(&d.keys.tx, nil, a)
}

// Close sends a close_notify and implements [net.Conn].
func (d *detachedTLS) Close() error {
	err := d.Conn.(*detached).closeBehind(d.lastRecord(alertCloseNotify)) // ends a Read and a Write under way
	d.writing.Lock()
	defer d.writing.Unlock()
	d.broken, d.unsent = net.ErrClosed, nil
	d.mu.Lock()
	defer d.mu.Unlock()
	d.records.rx, d.records.tx, d.keys = direction{}, direction{}, keys{}
	return err
}
