//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"

	"github.com/panjf2000/gnet/v2/pkg/socket"
)

// Bind is [Engine.Listen] without accepting: clients wait in the kernel until [Listener.Start]. The address may overlap
// those of the listeners that it replaces, as a wildcard does. addr is not a pipe's.
func (e *Engine) Bind(addr netip.AddrPort, o ListenOptions, replaces []*Listener) (*Listener, error) {
	for _, old := range replaces {
		if old.addr.Port() != addr.Port() {
			continue
		}
		o.ReusePort = true
		sharePort(old.Keep().FDs)
	}
	fds, err := openListeners(addr, len(e.loop), sharing{o.ReusePort, o.IPv6Only}, e.optionsOf(o.Wide))
	if err != nil {
		return nil, listenError(addr, err)
	}
	return e.newListener(addr, fds, o)
}

// sharePort lets other sockets bind the address of these. If that fails, so does their bind.
func sharePort(fds []int) {
	for _, fd := range fds {
		_ = socket.SetReuseport(fd, 1)
	}
}

// Discard closes a listener that has not been started.
func (ln *Listener) Discard() { closeAll(ln.Keep().FDs) }

// Reconfigure changes how ln serves the connections that it accepts from now on. The options of its sockets stay,
// except that they can become shared. It must be called within [Engine.Park].
func (ln *Listener) Reconfigure(o ListenOptions) {
	if o.ReusePort && !ln.opts.ReusePort {
		sharePort(ln.Keep().FDs)
	}
	ln.opts = o
	ln.acceptors[0].loop.engine.ports.number(ln.addr, o.Kind)
}
