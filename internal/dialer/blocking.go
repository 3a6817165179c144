package dialer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// DialContext is [Dial] for a goroutine that may block. The socket stays on l, so it has the same layers, errors and
// limits as any other. The error of a TCP connect is a [*net.OpError] with the operation "dial".
func DialContext(ctx context.Context, l *engine.Loop, to session.DialInfo) (net.Conn, error) {
	c := &blockingConn{loop: l, addr: to.Addr, changed: make(chan struct{})}
	if !l.Post(func() { c.dial(to) }) {
		return nil, engine.ErrStopped
	}
	defer context.AfterFunc(ctx, func() { c.abort(ctx.Err()) })()
	if err := c.await(nil, func() bool { return c.isConnected }); err != nil {
		return nil, err
	}
	return c, nil
}

// A blockingConn passes bytes between a goroutine and a connection on a loop. It holds one read at most, and a write
// returns when the connection has room for more. Unlike a socket pair, it takes no descriptors and keeps a reset apart
// from an orderly end.
type blockingConn struct {
	loop *engine.Loop
	addr netip.AddrPort

	// For the loop only.
	t       session.Transport
	isProbe bool

	sentEOF, sawEOF bool

	mu            sync.Mutex    // guards what follows
	changed       chan struct{} // is closed and replaced after each change
	isConnected   bool
	isWriting     bool // the loop has not taken a write yet, or is above its high-water mark
	hasEOF        bool
	received      [][]byte
	err           error // why the connection has ended
	readDeadline  time.Time
	writeDeadline time.Time
}

func (c *blockingConn) dial(to session.DialInfo) {
	if c.isProbe = to.IsProbe; c.isProbe {
		c.loop.Exempt(1)
	}
	Dial(c.loop, to, func(t session.Transport) session.Handler {
		c.t = t
		return blockingHandler{c}
	})
}

// update changes the state, and wakes those who wait for that.
func (c *blockingConn) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

// await returns once isDone, which runs under the lock, reports true, or the connection has ended, or the deadline has passed.
func (c *blockingConn) await(deadline *time.Time, isDone func() bool) error {
	for {
		c.mu.Lock()
		done, err, changed := isDone(), c.err, c.changed
		var expired <-chan time.Time
		var isLate bool
		if deadline != nil && !deadline.IsZero() {
			left := runclock.Until(*deadline)
			expired, isLate = time.After(left), left <= 0
		}
		c.mu.Unlock()
		switch {
		case done:
			return nil
		case err != nil:
			return err
		case isLate:
			return os.ErrDeadlineExceeded
		}
		select {
		case <-changed:
		case <-expired:
		}
	}
}

// end records the first reason for the end of the connection.
func (c *blockingConn) end(err error) { c.update(func() { c.err = cmp.Or(c.err, err) }) }

// abort ends a dial without waiting for the loop, which may be stopped or frozen.
func (c *blockingConn) abort(err error) {
	if errors.Is(err, context.DeadlineExceeded) {
		err = os.ErrDeadlineExceeded // as package net reports it
	}
	const loopPatience = 100 * time.Millisecond // only the loop knows whether the TCP connect was done
	time.AfterFunc(loopPatience, func() { c.end(err) })
	c.loop.Post(func() {
		c.end(c.describe(err))
		c.t.Abort()
	})
}

// describe marks err if it has ended a TCP connect. Loop only.
func (c *blockingConn) describe(err error) error {
	t := c.t
	if held, ok := t.(*OverTLS); ok {
		t = held.Transport
	}
	if socket, ok := t.(interface{ IsConnecting() bool }); !ok || !socket.IsConnecting() || engine.PipeName(c.addr) != "" || unixsock.Is(c.addr) {
		return err
	}
	return &net.OpError{Op: "dial", Net: "tcp", Addr: c.RemoteAddr(), Err: err}
}

func (c *blockingConn) Read(p []byte) (n int, err error) {
	err = c.await(&c.readDeadline, func() bool {
		if len(c.received) == 0 {
			return c.hasEOF
		}
		n = copy(p, c.received[0])
		if c.received[0] = c.received[0][n:]; len(c.received[0]) == 0 {
			c.received = c.received[1:]
		}
		if len(c.received) == 0 {
			c.loop.Post(func() { c.t.Resume() })
		}
		return true
	})
	if n == 0 && len(p) > 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *blockingConn) Write(p []byte) (int, error) {
	own := append([]byte(nil), p...) // the caller may go on before the loop comes to it
	c.update(func() { c.isWriting = true })
	c.loop.Post(func() {
		if c.t.Send(own); !c.t.Over() {
			c.update(func() { c.isWriting = false })
		}
	})
	if err := c.await(&c.writeDeadline, func() bool { return !c.isWriting && c.err == nil }); err != nil {
		return 0, err
	}
	return len(p), nil
}

// CloseWrite half-closes the connection, if it can.
func (c *blockingConn) CloseWrite() error {
	c.loop.Post(func() {
		c.sentEOF = c.t.CloseWrite()
		c.closeIfDone()
	})
	return nil
}

// closeIfDone frees the connection once both directions have ended. What it has received can still be read. Loop only.
func (c *blockingConn) closeIfDone() {
	if c.sentEOF && c.sawEOF {
		c.t.Close()
	}
}

// Close does not wait for the server's end: as with any socket, what it has sent and nobody has read causes a reset.
func (c *blockingConn) Close() error {
	c.update(func() { c.err, c.received, c.hasEOF = net.ErrClosed, nil, false })
	c.loop.Post(func() { c.t.CloseFast() })
	return nil
}

func (c *blockingConn) LocalAddr() net.Addr  { return new(net.TCPAddr) }
func (c *blockingConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.addr) }

func (c *blockingConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *blockingConn) SetReadDeadline(t time.Time) error {
	c.update(func() { c.readDeadline = runclock.FromReal(t) })
	return nil
}

func (c *blockingConn) SetWriteDeadline(t time.Time) error {
	c.update(func() { c.writeDeadline = runclock.FromReal(t) })
	return nil
}

// A blockingHandler is the loop's side of a blockingConn.
type blockingHandler struct{ c *blockingConn }

func (h blockingHandler) Connected() { h.c.update(func() { h.c.isConnected = h.c.err == nil }) }
func (h blockingHandler) Drained()   { h.c.update(func() { h.c.isWriting = false }) }
func (h blockingHandler) Timeout()   {}

// ReadsToEnd has the transport deliver a response even if the server has closed without reading the request.
func (h blockingHandler) ReadsToEnd() {}

func (h blockingHandler) EOF() {
	h.c.update(func() { h.c.hasEOF = h.c.err == nil })
	h.c.sawEOF = true
	h.c.closeIfDone()
}

func (h blockingHandler) Data(p []byte) {
	h.c.t.Pause()
	h.c.update(func() { h.c.received = append(h.c.received, append([]byte(nil), p...)) })
}

func (h blockingHandler) Closed(err error) {
	if h.c.isProbe {
		h.c.loop.Exempt(-1)
	}
	h.c.end(h.c.describe(cmp.Or(err, net.ErrClosed)))
}
