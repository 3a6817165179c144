package accept

import (
	"github.com/kzfast/kzfast/engine"
)

// ClientPorts are the TCP ports that a drain can close, so that clients try the next address of their host name. Ports
// that inner gateways or operators use are not among them.
type ClientPorts struct{ *Listeners }

// SetClosed records whether the ports are to be closed. That is enough for a generation that does not listen yet.
func (p ClientPorts) SetClosed(closed bool) { p.drained.Store(closed) }

// Apply closes or reopens the ports of the running generation. Connections stay open.
func (p ClientPorts) Apply() {
	p.binding.Lock()
	defer p.binding.Unlock()
	for _, k := range p.sockets {
		switch {
		case !k.isClientPort():
		case k.listener != nil && p.drained.Load():
			k.withdraw()
		case k.shut:
			k.reopenOrRetry(p.Listeners)
		}
	}
}

// isWithdrawn reports whether k has to be closed for now, for its service or for a drain.
func (k *socket) isWithdrawn(ls *Listeners) bool {
	return k.raw != nil && k.raw.Unbound.Load() || k.isDrained(ls)
}

func (k *socket) isDrained(ls *Listeners) bool { return ls.drained.Load() && k.isClientPort() }

func (k *socket) isClientPort() bool {
	return !k.udp && !k.meets && !k.hasAdmin && engine.PipeName(k.addr) == ""
}
