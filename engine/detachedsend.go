//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"io"
	"math"
	"net"
	"net/netip"
	"time"
)

// writePiece is the most bytes that a detached conn writes in one call, so that a long write shows its progress on
// systems without [sysAcked].
const writePiece = 256 << 10

// Write implements [net.Conn].
func (d *detached) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var k int
		k, err = d.stdSocket.Write(p[n:min(n+writePiece, len(p))])
		d.sent(int64(k))
		n += k
	}
	return n, err
}

// ReadFrom implements [io.ReaderFrom].
func (d *detached) ReadFrom(r io.Reader) (n int64, err error) {
	rest, ok := r.(*io.LimitedReader) // sendfile sees through only one of these
	if !ok {
		rest = &io.LimitedReader{R: r, N: math.MaxInt64}
	}
	for k := int64(writePiece); k == writePiece && err == nil; n += k {
		k, err = d.stdSocket.ReadFrom(&io.LimitedReader{R: rest.R, N: min(rest.N, writePiece)})
		d.sent(k)
		rest.N -= k
	}
	return n, err
}

// A sendQueue is a sample of a socket's send queue. Its length alone can hide progress, because a blocked write refills
// the queue to the same length.
type sendQueue struct {
	unacked int
	acked   uint64
}

// watch applies the send timeout to d, as the sweeps do to a conn, until d is closed. l lends it its timers. The peer
// last made progress at the time advanced, which left the queue as last.
func (d *detached) watch(l *Loop, last sendQueue, advanced time.Duration) {
	socket, ok := d.stdSocket.(*net.TCPConn)
	if !ok { // a pipe
		return
	}
	l.After(l.engine.opts.sweepInterval(), func() {
		var queue sendQueue
		var peer netip.AddrPort
		sample := func(fd uintptr) {
			if queue.unacked, peer = sysUnacked(int(fd)), sysPeer(int(fd)); queue.unacked > 0 {
				queue.acked = sysAcked(int(fd))
			}
		}
		if raw, err := socket.SyscallConn(); err != nil || raw.Control(sample) != nil || !peer.IsValid() {
			return
		}
		now := l.engine.elapsed()
		if d.advanced.Swap(false) || queue.unacked == 0 || queue != last {
			advanced = now
		}
		if now-advanced < l.engine.opts.SendTimeout {
			d.watch(l, queue, advanced)
			return
		}
		l.ReportSendTimeout(peer)
		go d.Abort() // it waits for the owner's calls to return
	})
}

// closeBehind gives the socket back to a loop, which sends last and ends it as [Conn.Close] does. If no loop
// can take it, the kernel sends what it has.
func (d *detached) closeBehind(last []byte) error {
	_ = d.engine.nextLoop().adopt(d, func(c *Conn) Handler {
		c.Write(last)
		c.Close()
		return leftOver{}
	}, func(*Conn) {})
	return d.release()
}

// Abort resets the connection, as [Conn.Abort] does.
func (d *detached) Abort() {
	if socket, ok := d.stdSocket.(*net.TCPConn); ok {
		_ = socket.SetLinger(0)
	}
	_ = d.release()
}

// NetConn returns the connection below, as that method of tls.Conn does.
func (d *detachedTLS) NetConn() net.Conn { return d.Conn }

// NetConn returns the socket while the conn is detached.
func (m *memConn) NetConn() net.Conn { return m.real }
