package dialer

import (
	"errors"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/checked"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// datagramsPerTurn bounds what a loop reads from one back end before it looks after others.
const datagramsPerTurn = 64

// reloadRoom is for what comes while nobody reads, in bytes; the system may allow less.
const reloadRoom = 1 << 20

// A UDPConn is a back end that one client speaks to in datagrams, as a [session.Transport].
// It belongs to its loop.
type UDPConn struct {
	session.Unqueued
	loop    *engine.Loop
	fd      int
	watch   *engine.Watch // nil until the socket is connected
	addr    netip.AddrPort
	handler session.Handler
	paused  bool
	ended   bool
}

// dialUDP has open called with a transport to addr. Whether somebody is there shows when something is sent.
func dialUDP(l *engine.Loop, addr netip.AddrPort, sources *engine.Sources, open opener) {
	b := &UDPConn{loop: l, addr: addr}
	var err error
	b.fd, err = socket(addr)
	b.handler = open(b)
	if err == nil && !b.ended {
		err = sources.Connect(b.fd, addr)
	}
	if err == nil {
		b.watch, err = l.Watch(b.fd, b.read)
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

func (b *UDPConn) read() (hasMore bool) {
	buf := b.loop.Buffer()
	for range datagramsPerTurn {
		if b.paused || b.ended {
			return false
		}
		n, err := udp.Read(b.fd, buf)
		switch {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			return false
		case err != nil: // ECONNREFUSED: nobody is there
			b.end(err)
		case n > session.MaxDatagram: // Only IPv6 allows this size. Drop it, or the client would get two pieces.
		default:
			b.handler.Data(buf[:n])
			if checked.Enabled {
				checked.Fill(buf[:n])
			}
		}
	}
	return true
}

// Write and Lend implement [session.Transport].
func (b *UDPConn) Write(p []byte) { b.Send(p) }
func (b *UDPConn) Lend(p []byte)  { b.Send(p) }

// Send implements [session.Transport]: one datagram, or more when p does not fit one. What the
// kernel does not take at once is lost, as it may be on the way.
func (b *UDPConn) Send(p []byte) {
	if checked.Enabled {
		checked.Inspect(p)
	}
	for datagram := range session.SplitDatagrams(p) {
		if b.ended {
			return
		}
		if err := udp.Write(b.fd, datagram); errors.Is(err, unix.ECONNREFUSED) {
			b.end(err)
		}
	}
}

// Pause and Resume implement [session.Transport]. The kernel holds what has room.
func (b *UDPConn) Pause() { b.paused = true }

func (b *UDPConn) Resume() {
	if b.paused && b.watch != nil {
		b.watch.ReadLater()
	}
	b.paused = false
}

// end closes the socket and tells the handler why.
func (b *UDPConn) end(err error) {
	if b.ended {
		return
	}
	b.ended = true
	if b.watch != nil {
		b.watch.Stop()
	}
	if b.fd >= 0 {
		unix.Close(b.fd)
	}
	b.loop.Post(func() { b.handler.Closed(err) })
}

// Close, CloseFast and Abort implement [session.Transport].
func (b *UDPConn) Close()     { b.end(nil) }
func (b *UDPConn) CloseFast() { b.end(nil) }
func (b *UDPConn) Abort()     { b.end(nil) }

// SetHandler and RemoteAddr implement [session.Transport].
func (b *UDPConn) SetHandler(h session.Handler) { b.handler = h }
func (b *UDPConn) RemoteAddr() netip.AddrPort   { return b.addr }

var _ session.Transport = (*UDPConn)(nil)

// A KeptUDP is the socket of a client at its back end.
type KeptUDP struct {
	FD     int
	Addr   netip.AddrPort
	Paused bool // and nobody reads
}

// Keep describes b, unless it has ended.
func (b *UDPConn) Keep() (KeptUDP, bool) { return KeptUDP{b.fd, b.addr, b.paused}, !b.ended }

// ResumeUDP goes on with it on a loop.
func ResumeUDP(l *engine.Loop, k KeptUDP, open func(session.Transport) session.Handler) {
	b := &UDPConn{loop: l, fd: k.FD, addr: k.Addr, paused: k.Paused}
	b.handler = open(b)
	if b.ended {
		return
	}
	var err error
	if b.watch, err = l.Watch(b.fd, b.read); err != nil {
		b.end(err)
	}
}
