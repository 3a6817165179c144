//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/panjf2000/gnet/v2/pkg/socket"
	"golang.org/x/sys/unix"
)

// ListenOptions says how a listener behaves.
type ListenOptions struct {
	// ReusePort shares the address with other processes. Without it, an address
	// that is already served is refused. A process that sets it can also join one
	// of the same user that does not.
	ReusePort bool
	// IPv6Only leaves what comes to [::] by IPv4 to a listener at 0.0.0.0.
	IPv6Only bool
	// Wide leaves the receive buffers of its conns to the kernel, whatever Options.KernelBuffer says: some carry many
	// clients, for whom together that would be all that travels in a round trip. It cannot be undone after the handshake
	// of TCP, which has settled the largest window.
	Wide bool
	// Open is called on the conn's loop, once per accepted conn, and returns its
	// handler; nil closes the conn.
	Open func(*Conn) Handler
	// Refusal is sent to clients that are turned away above Spare or for want of
	// fds, before they are closed. It may be empty.
	Refusal []byte
	// RefusalOf gives another refusal for a client that has sent request by then, nil for
	// none. It runs on any loop and must not keep request. It may be nil.
	RefusalOf func(request []byte) []byte
	// Kind is what the address is called in [PortStats], such as tcp or tls.
	Kind string
}

// A Listener is one address that the engine serves. Safe for any goroutine, except
// that Close must not be called on a loop.
type Listener struct {
	opts      ListenOptions
	addr      netip.AddrPort
	port      uint8 // its number; see ports
	acceptors []*acceptor
	episode   episode
	once      sync.Once
}

// Listen serves addr on every loop, also while the engine runs. Port 0 lets the kernel
// choose one. An error wraps the errno, so that
// errors.Is(err, syscall.EADDRINUSE) tells that the address is taken.
func (e *Engine) Listen(addr netip.AddrPort, o ListenOptions) (*Listener, error) {
	if o.Open == nil {
		return nil, fmt.Errorf("engine: listen %s: no Open function", addr)
	}
	if PipeName(addr) != "" {
		return e.listenPipe(addr, o)
	}
	fds, err := e.inherit(addr, o.IPv6Only, e.optionsOf(o.Wide))
	if o.ReusePort {
		sharePort(fds)
	}
	if fds == nil && err == nil {
		fds, err = openListeners(addr, len(e.loop), sharing{o.ReusePort, o.IPv6Only}, e.optionsOf(o.Wide))
	}
	if err != nil {
		return nil, listenError(addr, err)
	}
	ln, err := e.newListener(addr, fds, o)
	if err != nil {
		return nil, err
	}
	if err := ln.Start(); err != nil {
		_ = ln.Close()
		return nil, listenError(addr, err)
	}
	return ln, nil
}

// newListener spreads the listening sockets of addr over the loops.
func (e *Engine) newListener(addr netip.AddrPort, fds []int, o ListenOptions) (*Listener, error) {
	sa, err := unix.Getsockname(fds[0])
	if err != nil {
		closeAll(fds)
		return nil, listenError(addr, err)
	}
	ln := &Listener{opts: o, addr: addrPort(sa)}
	for i, fd := range fds {
		ln.acceptors = append(ln.acceptors, &acceptor{loop: e.loop[i%len(e.loop)], listener: ln, fd: fd, accept: sysAccept})
	}
	return ln, nil
}

// Start has a listener from [Engine.Bind] accept: it puts each acceptor on its loop and waits until all are there.
func (ln *Listener) Start() error {
	ln.port = ln.acceptors[0].loop.engine.ports.number(ln.addr, ln.opts.Kind)
	results := make(chan error, len(ln.acceptors))
	for _, a := range ln.acceptors {
		if !a.loop.Post(func() { results <- a.start() }) {
			sysClose(a.fd)
			a.fd = -1
			results <- ErrStopped
		}
	}
	var errs []error
	for range ln.acceptors {
		errs = append(errs, <-results)
	}
	return errors.Join(errs...)
}

func (a *acceptor) start() error {
	l := a.loop
	if l.stopping {
		sysClose(a.fd)
		a.fd = -1
		return ErrStopped
	}
	l.acceptors[a.fd] = a
	return l.watchListener(a.fd)
}

// Addr returns the address that is served, with the real port.
func (ln *Listener) Addr() netip.AddrPort { return ln.addr }

// Close stops accepting; established conns live on. Connections that the kernel
// has already completed are accepted first. It returns when the sockets are closed.
// A second Close does nothing.
func (ln *Listener) Close() error {
	ln.once.Do(func() {
		var wg sync.WaitGroup
		for _, a := range ln.acceptors {
			wg.Add(1)
			if !a.loop.Post(func() { defer wg.Done(); a.finish() }) {
				wg.Done()
			}
		}
		wg.Wait()
		ln.acceptors[0].loop.engine.pipes.CompareAndDelete(ln.addr, ln)
	})
	return nil
}

// finish accepts the clients that are already waiting, a bounded number, and
// closes.
func (a *acceptor) finish() {
	if a.fd < 0 {
		return
	}
	defer a.close()
	for range a.loop.engine.opts.Backlog {
		fd, peer, errno := a.accept(a.fd)
		if errno != 0 {
			return
		}
		a.admit(fd, peer)
	}
}

func listenError(addr netip.AddrPort, err error) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("engine: listen %s: the address is already served, by another process or another listener of this one; "+
			"only the explicit reuse option shares it: %w", addr, err)
	}
	return fmt.Errorf("engine: listen %s: %w", addr, err)
}

// sharing says who else may have a port: others at the same address, and a listener for IPv4.
type sharing struct{ reusePort, ipv6Only bool }

// listenSocket makes a bound socket. Its options are inherited by the accepted
// sockets, which saves system calls for each connection.
func listenSocket(addr netip.AddrPort, with sharing, o *Options) (int, error) {
	ip := addr.Addr().Unmap()
	family := unix.AF_INET6
	if ip.Is4() {
		family = unix.AF_INET
	}
	fd, err := streamSocket(family)
	if errors.Is(err, unix.EAFNOSUPPORT) && ip == netip.IPv6Unspecified() && !with.ipv6Only { // a kernel without IPv6
		ip, family = netip.IPv4Unspecified(), unix.AF_INET
		fd, err = streamSocket(family)
	}
	if err != nil {
		return -1, err
	}
	err = errors.Join(socket.SetReuseAddr(fd, 1), setListenerOptions(fd, o))
	if err == nil && with.reusePort {
		err = socket.SetReuseport(fd, 1)
	}
	if err == nil && family == unix.AF_INET6 {
		err = socket.SetIPv6Only(fd, boolInt(with.ipv6Only || !ip.IsUnspecified()))
	}
	if err == nil {
		sa := socket.NetAddrToSockaddr(net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, addr.Port())))
		err = unix.Bind(fd, sa)
	}
	if err != nil {
		sysClose(fd)
		return -1, err
	}
	return fd, nil
}

// setListenerOptions sets those of setConnOptions that accepted sockets inherit.
func setListenerOptions(fd int, o *Options) error {
	inherited := *o
	if !inheritsKeepAlive {
		inherited.KeepAlive = 0
	}
	return setConnOptions(fd, &inherited)
}

// setConnOptions turns on nodelay, probes and the stall timeout, and bounds what
// the kernel holds.
func setConnOptions(fd int, o *Options) error {
	err := errors.Join(setOption(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1), boundKernel(fd, o), setKeepAlive(fd, o))
	if o.StallTimeout > 0 {
		return errors.Join(err, setStallTimeout(fd, int(o.StallTimeout/time.Millisecond)))
	}
	return err
}

func setKeepAlive(fd int, o *Options) error {
	if o.KeepAlive <= 0 {
		return nil
	}
	idle := max(int(o.KeepAlive/time.Second), 1)
	return sysKeepAlive(fd, idle, max(idle/(2*keepAliveProbes), 1), keepAliveProbes)
}

func closeAll(fds []int) {
	for _, fd := range fds {
		sysClose(fd)
	}
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// addrPort converts what the kernel says, with IPv4 in its short form.
func addrPort(sa unix.Sockaddr) netip.AddrPort {
	switch sa := sa.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(sa.Addr), uint16(sa.Port))
	case *unix.SockaddrInet6:
		ip := netip.AddrFrom16(sa.Addr).Unmap()
		if sa.ZoneId != 0 && ip.Is6() {
			if ifi, err := net.InterfaceByIndex(int(sa.ZoneId)); err == nil {
				ip = ip.WithZone(ifi.Name)
			}
		}
		return netip.AddrPortFrom(ip, uint16(sa.Port))
	}
	return netip.AddrPort{}
}
