package datagrams

import (
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// A watcher is an event loop that also looks at sockets which are not its own.
type watcher interface {
	Post(fn func()) bool
	Watch(fd int, read func()) error
	Unwatch(fd int)
	Buffer() []byte
}

// datagramsPerTurn bounds what a loop reads from one back end before it looks after others.
const datagramsPerTurn = 64

// reloadRoom is for what comes while nobody reads, in bytes; the system may allow less.
const reloadRoom = 1 << 20

// A BackEnd is a back end that one client speaks to in datagrams, as a [session.Transport].
// It belongs to its loop.
type BackEnd struct {
	unqueued
	loop    watcher
	fd      int
	addr    netip.AddrPort
	handler session.Handler
	paused  bool
	ended   bool
}

// Dial has open called with a transport to addr. Whether somebody is there shows when
// something is sent. open may return an [engine.Sourced].
func Dial(w *session.Worker, addr netip.AddrPort, open func(session.Transport) session.Handler) {
	b := &BackEnd{loop: w.Loop.(watcher), addr: addr}
	var err error
	b.fd, err = socket(addr)
	b.handler = open(b)
	sources := new(engine.Sources)
	if s, ok := b.handler.(engine.Sourced); ok {
		b.handler, sources = s.Handler, s.Sources
	}
	if err == nil && !b.ended {
		err = sources.Connect(b.fd, addr)
	}
	if err == nil {
		err = b.loop.Watch(b.fd, b.read)
	}
	if err != nil {
		b.end(err)
		return
	}
	b.loop.Post(func() {
		if h, ok := b.handler.(engine.Connected); ok && !b.ended {
			h.Connected()
		}
	})
}

func socket(addr netip.AddrPort) (int, error) {
	family := unix.AF_INET6
	if addr.Addr().Is4() {
		family = unix.AF_INET
	}
	syscall.ForkLock.RLock()
	fd, err := unix.Socket(family, unix.SOCK_DGRAM, 0)
	if err == nil {
		unix.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return -1, err
	}
	udp.GrowBuffers(fd, reloadRoom)
	return fd, unix.SetNonblock(fd, true)
}

func (b *BackEnd) read() {
	buf := b.loop.Buffer()
	for range datagramsPerTurn {
		if b.paused || b.ended {
			return
		}
		n, err := unix.Read(b.fd, buf)
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			return
		case err != nil: // ECONNREFUSED: nobody is there
			b.end(err)
		case n > 0:
			b.handler.Data(buf[:n])
		}
	}
	b.loop.Post(b.read)
}

// Write and Lend implement [session.Transport].
func (b *BackEnd) Write(p []byte) { b.Send(p) }
func (b *BackEnd) Lend(p []byte)  { b.Send(p) }

// Send implements [session.Transport]: one datagram, or more when p does not fit one. What the
// kernel does not take at once is lost, as it may be on the way.
func (b *BackEnd) Send(p []byte) {
	for len(p) > 0 && !b.ended {
		n := min(len(p), session.MaxDatagram)
		if _, err := unix.Write(b.fd, p[:n]); err == unix.ECONNREFUSED {
			b.end(err)
		}
		p = p[n:]
	}
}

// Pause and Resume implement [session.Transport]. The kernel holds what has room.
func (b *BackEnd) Pause() { b.paused = true }

func (b *BackEnd) Resume() {
	if b.paused {
		b.paused = false
		b.loop.Post(b.read)
	}
}

// end closes the socket and tells the handler why.
func (b *BackEnd) end(err error) {
	if b.ended {
		return
	}
	b.ended = true
	if b.fd >= 0 {
		b.loop.Unwatch(b.fd)
		unix.Close(b.fd)
	}
	b.loop.Post(func() { b.handler.Closed(err) })
}

// Close, CloseFast and Abort implement [session.Transport].
func (b *BackEnd) Close()     { b.end(nil) }
func (b *BackEnd) CloseFast() { b.end(nil) }
func (b *BackEnd) Abort()     { b.end(nil) }

// SetHandler and RemoteAddr implement [session.Transport].
func (b *BackEnd) SetHandler(h session.Handler) { b.handler = h }
func (b *BackEnd) RemoteAddr() netip.AddrPort   { return b.addr }

var _ session.Transport = (*BackEnd)(nil)
