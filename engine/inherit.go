//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"

	"github.com/panjf2000/gnet/v2/pkg/socket"
	"golang.org/x/sys/unix"
)

// A KeptListener is a listening address on its way into the new process,
// with the clients that wait there.
type KeptListener struct {
	Addr netip.AddrPort
	FDs  []int
}

// Keep describes ln, which goes on until the process is replaced.
func (ln *Listener) Keep() KeptListener {
	k := KeptListener{Addr: ln.addr}
	for _, a := range ln.acceptors {
		if a.fd >= 0 {
			k.FDs = append(k.FDs, a.fd)
		}
	}
	return k
}

// Inherit makes Listen go on with these listeners. [Engine.Disown] closes those that
// nobody has asked for.
func (e *Engine) Inherit(list []KeptListener) {
	e.inherited = make(map[netip.AddrPort][]int, len(list))
	for _, k := range list {
		e.inherited[k.Addr] = k.FDs
	}
}

// Reserve opens an address for Listen, which can only fail for want of memory then. It does
// nothing for an address that is inherited.
func (e *Engine) Reserve(addr netip.AddrPort, o ListenOptions) error {
	if e.inherited[addr] != nil || PipeName(addr) != "" {
		return nil
	}
	for old, fds := range e.inherited { // it stands until Disown, perhaps for all addresses of the host
		if old.Port() == addr.Port() {
			o.ReusePort = true
			sharePort(fds)
		}
	}
	fds, err := openListeners(addr, len(e.loop), sharing{o.ReusePort, o.IPv6Only}, e.optionsOf(o.Wide))
	if err != nil {
		return listenError(addr, err)
	}
	e.inherited[addr] = fds
	return nil
}

// Disown closes the inherited listeners at whose addresses nothing listens any more.
func (e *Engine) Disown() {
	for _, fds := range e.inherited {
		closeAll(fds)
	}
	e.inherited = nil
}

// inherit returns the sockets that listen at addr already: at least one for each loop, or none. For [::] they
// include those at 0.0.0.0, unless that is to be apart.
func (e *Engine) inherit(addr netip.AddrPort, ipv6Only bool, o *Options) ([]int, error) {
	fds := e.inherited[addr]
	delete(e.inherited, addr)
	if addr.Addr() == netip.IPv6Unspecified() && !ipv6Only && fds != nil {
		ipv4 := netip.AddrPortFrom(netip.IPv4Unspecified(), addr.Port())
		fds = append(fds, e.inherited[ipv4]...)
		delete(e.inherited, ipv4)
	}
	for _, fd := range fds {
		_ = setListenerOptions(fd, o)
		_ = unix.Listen(fd, e.opts.Backlog)
	}
	for len(fds) > 0 && len(fds) < len(e.loop) {
		_ = socket.SetReuseport(fds[0], 1) // a single loop has listened without it
		more, err := openListeners(addr, 1, sharing{true, ipv6Only}, o)
		if err != nil { // the address or the privilege may be gone, and gVisor ignores that option after bind: the loops share the socket
			more = make([]int, 1)
			more[0], err = socket.Dup(fds[0])
		}
		if err != nil {
			closeAll(fds)
			return nil, err
		}
		fds = append(fds, more...)
	}
	return fds, nil
}
