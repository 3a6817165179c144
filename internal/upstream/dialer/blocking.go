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

// DialContext is like [Dial], but blocks until it has connected, and returns a [net.Conn]. The socket stays on the
// event loop l, so it has the same layers, errors and limits as any other connection. A failed TCP connect returns a
// [*net.OpError] with the Op "dial".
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

// A blockingConn adapts a connection on an event loop to [net.Conn]. It buffers at most one read, and a write returns
// once the connection is below its high-water mark. Unlike a socket pair, it needs no extra file descriptors, and
// distinguishes a reset from an orderly close.
type blockingConn struct {
	loop *engine.Loop
	addr netip.AddrPort

	// These fields are used only on the event loop.
	t       session.Transport
	isProbe bool

	sentEOF, sawEOF bool

	mu            sync.Mutex    // guards the fields below
	changed       chan struct{} // closed and replaced after each state change, to wake blocked goroutines
	isConnected   bool
	isWriting     bool // the loop has not processed a write yet, or the connection is above its high-water mark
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

// update runs change under the lock, and wakes all goroutines that are blocked in await.
func (c *blockingConn) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

// await blocks until isDone reports true, the connection ends, or the deadline passes. It returns an error in the last
// two cases. isDone runs with c.mu held.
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

// end records err as the reason why the connection has ended, unless there already is one.
func (c *blockingConn) end(err error) { c.update(func() { c.err = cmp.Or(c.err, err) }) }

// abort cancels the dial with err. The caller of DialContext is woken even if the event loop is stopped or frozen.
func (c *blockingConn) abort(err error) {
	if errors.Is(err, context.DeadlineExceeded) {
		err = os.ErrDeadlineExceeded // the error that package net uses for a timeout
	}
	const loopPatience = 100 * time.Millisecond // wait briefly for the event loop, which knows whether the TCP connect had finished
	time.AfterFunc(loopPatience, func() { c.end(err) })
	c.loop.Post(func() {
		c.end(c.wrapDialError(err))
		c.t.Abort()
	})
}

// wrapDialError wraps err in a [*net.OpError] with the Op "dial" if the TCP connect was still in progress. It must run
// on the event loop.
func (c *blockingConn) wrapDialError(err error) error {
	t := c.t
	if pending, ok := t.(*OverTLS); ok {
		t = pending.Transport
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
	own := append([]byte(nil), p...) // copy p, since Write may return before the loop has sent it
	c.update(func() { c.isWriting = true })
	c.loop.Post(func() {
		if c.t.Send(own); !c.t.Congested() {
			c.update(func() { c.isWriting = false })
		}
	})
	if err := c.await(&c.writeDeadline, func() bool { return !c.isWriting && c.err == nil }); err != nil {
		return 0, err
	}
	return len(p), nil
}

// CloseWrite half-closes the connection, if the transport supports that.
func (c *blockingConn) CloseWrite() error {
	c.loop.Post(func() {
		c.sentEOF = c.t.CloseWrite()
		c.closeIfDone()
	})
	return nil
}

// CloseWithReset ends the connection with a reset behind the data that was written. The caller must still call Close.
func (c *blockingConn) CloseWithReset() {
	c.loop.Post(func() { c.t.CloseWithReset() })
}

// closeIfDone closes the transport once both directions have been shut down. Data that was already received can still
// be read. It must run on the event loop.
func (c *blockingConn) closeIfDone() {
	if c.sentEOF && c.sawEOF {
		c.t.Close()
	}
}

// Close closes the connection without waiting for the server to close its side. As with any socket, unread data from
// the server causes a reset.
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

// A blockingHandler receives the events of a blockingConn's transport, on the event loop.
type blockingHandler struct{ c *blockingConn }

func (h blockingHandler) Connected() { h.c.update(func() { h.c.isConnected = h.c.err == nil }) }
func (h blockingHandler) Drained()   { h.c.update(func() { h.c.isWriting = false }) }
func (h blockingHandler) Timeout()   {}

// ReadsToEnd is a marker method. It makes the transport deliver a response even if the server has closed the connection
// without reading the request.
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
	h.c.end(h.c.wrapDialError(cmp.Or(err, net.ErrClosed)))
}
