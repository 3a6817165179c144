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
		for _, fd := range old.Keep().FDs {
			_ = socket.SetReuseport(fd, 1) // if this fails, so does the bind
		}
	}
	fds, err := openListeners(addr, len(e.loop), sharing{o.ReusePort, o.IPv6Only}, e.optionsOf(o.Wide))
	if err != nil {
		return nil, listenError(addr, err)
	}
	return e.newListener(addr, fds, o)
}

// Discard closes a listener that has not been started.
func (ln *Listener) Discard() { closeAll(ln.Keep().FDs) }

// Reconfigure changes how ln serves the connections that it accepts from now on. The options of its sockets stay. It
// must be called within [Engine.Park].
func (ln *Listener) Reconfigure(o ListenOptions) {
	ln.opts = o
	ln.acceptors[0].loop.engine.ports.number(ln.addr, o.Kind)
}
