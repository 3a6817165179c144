//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/panjf2000/gnet/v2/pkg/socket"
	"golang.org/x/sys/unix"
)

// A detached conn counts for Options.MaxConns until it is closed.
type detached struct {
	stdSocket
	engine *Engine
	port   uint8 // see ports
	closed sync.Once

	advanced atomic.Bool // bytes were written since watch last looked
}

// A stdSocket is a [net.TCPConn], or the end of a pipe.
type stdSocket interface {
	net.Conn
	syscall.Conn
	io.ReaderFrom
	io.WriterTo
	CloseRead() error
	CloseWrite() error
}

func (e *Engine) newDetached(s stdSocket, port uint8) *detached {
	e.away.Add(1)
	e.ports.away[port].conns.Add(1)
	return &detached{stdSocket: s, engine: e, port: port}
}

// Close implements [net.Conn] as [Conn.Close] does: the peer gets all that was written.
func (d *detached) Close() error { return d.closeBehind(nil) }

// release closes the descriptor, of which a loop may have a duplicate.
func (d *detached) release() error {
	d.closed.Do(func() {
		d.engine.away.Add(-1)
		d.engine.ports.away[d.port].conns.Add(-1)
	})
	return d.stdSocket.Close()
}

func (d *detached) received(n int64) { d.engine.ports.away[d.port].bytesIn.Add(n) }

func (d *detached) sent(n int64) {
	d.engine.ports.away[d.port].bytesOut.Add(n)
	d.advanced.Store(true)
}

// Read implements [net.Conn].
func (d *detached) Read(p []byte) (int, error) {
	n, err := d.stdSocket.Read(p)
	d.received(int64(n))
	return n, err
}

// WriteTo implements [io.WriterTo].
func (d *detached) WriteTo(w io.Writer) (int64, error) {
	n, err := d.stdSocket.WriteTo(w)
	d.received(n)
	return n, err
}

// Detach takes c off its loop and returns it as a net.Conn of the standard library,
// with the methods of a stdSocket. No callback comes afterwards, not even
// Closed. After an error c goes on as before; [ErrPending] means that output is
// still queued.
func (c *Conn) Detach() (net.Conn, error) {
	if c.flags&(flagDead|flagClosing|flagConnecting|flagMoving) != 0 {
		return nil, ErrClosed
	}
	l := c.loop.Load()
	if c.out != nil && (c.flags&flagBlocked == 0 || c.out.n == 0) { // or has only just been connected
		c.flush(l)
	}
	if c.flags&flagDead != 0 {
		return nil, ErrClosed
	}
	if c.out != nil {
		return nil, ErrPending
	}
	if c.isCarried() {
		if err := c.attachSocket(l); err != nil {
			return nil, err
		}
	}
	s, err := stdConn(int(c.fd), c.LocalAddr())
	if err != nil {
		return nil, err
	}
	if err := l.forget(c); err != nil {
		_ = s.Close()
		return nil, fmt.Errorf("engine: detach: %w", err)
	}
	d := l.engine.newDetached(s, c.port())
	d.watch(l, sendQueue{}, l.engine.elapsed())
	c.unlink(l)
	sysClose(int(c.fd))
	c.fd = noFile
	c.flags |= flagSilent
	c.handler = nil
	l.count.detached++
	return d, nil
}

// stdConn returns a duplicate of fd without the kernel's stall timeout, which would
// end the connection without a reset. addr is its address, for an end of a pipe, which does not know it.
func stdConn(fd int, addr netip.AddrPort) (stdSocket, error) {
	dup, err := socket.Dup(fd)
	if err != nil {
		return nil, fmt.Errorf("engine: detach: %w", err)
	}
	_ = setStallTimeout(dup, 0)
	f := os.NewFile(uintptr(dup), "detached")
	nc, err := net.FileConn(f)
	_ = f.Close()
	if err != nil {
		return nil, fmt.Errorf("engine: detach: %w", err)
	}
	if u, ok := nc.(*net.UnixConn); ok {
		return pipeEnd{u, addr}, nil
	}
	return nc.(*net.TCPConn), nil
}

// Attach takes over nc, which must be a socket of the standard library. nc is
// closed in any case; the engine goes on with a duplicate of its fd on a loop chosen in
// turn. A copy of prefix, bytes already read from nc, is delivered as the first Data.
// Safe for any goroutine, loops included.
func (e *Engine) Attach(nc net.Conn, prefix []byte, open func(*Conn) Handler) error {
	return e.nextLoop().Attach(nc, prefix, open)
}

func (e *Engine) nextLoop() *Loop { return e.loop[int(e.nextRR.Add(1))%len(e.loop)] }

// Attach is [Engine.Attach] for a certain loop.
func (l *Loop) Attach(nc net.Conn, prefix []byte, open func(*Conn) Handler) error {
	prefix = append([]byte(nil), prefix...)
	return l.attach(nc, open, func(c *Conn) { c.deliver(l, prefix) })
}

// attach calls opened once the conn has its handler.
func (l *Loop) attach(nc net.Conn, open func(*Conn) Handler, opened func(*Conn)) error {
	if d, ok := nc.(*detached); ok {
		defer d.release()
	} else {
		defer nc.Close()
	}
	return l.adopt(nc, open, opened)
}

// adopt is attach that leaves nc open.
func (l *Loop) adopt(nc net.Conn, open func(*Conn) Handler, opened func(*Conn)) error {
	fd, err := dupOf(nc)
	if err != nil {
		return fmt.Errorf("engine: attach: %w", err)
	}
	_ = setConnOptions(fd, &l.engine.opts)
	var port uint8
	if d, ok := nc.(*detached); ok {
		port = d.port
	}
	posted := l.Post(func() {
		l.count.attached++
		c := l.newConn(fd, port)
		l.admit(c, open)
		opened(c)
	})
	if !posted {
		sysClose(fd)
		return ErrStopped
	}
	return nil
}

func dupOf(nc net.Conn) (int, error) {
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return -1, fmt.Errorf("%T has no file descriptor", nc)
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return -1, err
	}
	fd := -1
	var dupErr error
	if err := raw.Control(func(s uintptr) { fd, dupErr = socket.Dup(int(s)) }); err != nil {
		return -1, err
	}
	if dupErr != nil {
		return -1, dupErr
	}
	if err := unix.SetNonblock(fd, true); err != nil {
		sysClose(fd)
		return -1, err
	}
	return fd, nil
}

// deliver hands p to the handler as if it had been read.
func (c *Conn) deliver(l *Loop, p []byte) {
	if len(p) == 0 || c.flags&(flagDead|flagClosing) != 0 {
		return
	}
	l.current = c
	c.handler.Data(p)
	l.current = nil
}

// A move is a conn on its way to another loop.
type move struct {
	c      *Conn
	to     *Loop
	prefix []byte
}

// Move continues c on another loop. It leaves at the end of this turn, with its
// queue and its timer; until then it may still be used here. On the new loop the handler
// is told by [Moved], then gets a copy of prefix as Data, then what arrives. If that loop
// has stopped, c ends with [ErrStopped].
func (c *Conn) Move(to *Loop, prefix []byte) {
	if c.flags&(flagDead|flagClosing|flagConnecting|flagMoving) != 0 {
		return
	}
	l := c.loop.Load()
	if c.isCarried() {
		if err := c.attachSocket(l); err != nil {
			c.fail(err)
			return
		}
	}
	c.flags |= flagMoving
	c.touch()
	l.moves = append(l.moves, move{c, to, append([]byte(nil), prefix...)})
}

// sendMoves hands over the conns for which Move was called in this turn.
func (l *Loop) sendMoves() {
	for i := range l.moves {
		l.sendMove(l.moves[i])
		l.moves[i] = move{}
	}
	l.moves = l.moves[:0]
	if len(l.dirty) > 0 {
		l.settle()
	}
}

func (l *Loop) sendMove(m move) {
	c := m.c
	if c.flags&flagDead != 0 {
		return
	}
	l.engine.table.clear(int(c.fd))
	if err := l.forget(c); err != nil {
		c.fail(fmt.Errorf("engine: move: %w", err))
		return
	}
	if t, ok := c.handler.(interface{ leave(*Loop) }); ok {
		t.leave(l)
	}
	armed := c.timer.next != nil
	l.wheel.disarm(c)
	l.untrack(c)
	l.portOf(c).conns--
	c.loop.Store(m.to)
	if !m.to.Post(func() { m.to.receive(m, armed) }) {
		c.loop.Store(l)
		l.portOf(c).conns++
		c.fail(ErrStopped)
	}
}

// receive takes over a conn from another loop.
func (l *Loop) receive(m move, armed bool) {
	c := m.c
	c.flags &^= flagMoving | flagReadLater
	l.portOf(c).conns++
	if !l.engine.table.put(int(c.fd), c) {
		c.fail(ErrFileLimit)
		return
	}
	if l.stopping {
		c.fail(ErrStopped)
		return
	}
	if armed {
		l.wheel.arm(c, l.engine.now())
		l.wantTicks()
	}
	c.touch()
	if h, ok := c.handler.(Moved); ok {
		l.current = c
		h.Moved(l)
		l.current = nil
	}
	c.deliver(l, m.prefix)
}
