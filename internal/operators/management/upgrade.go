package management

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// How long a reload waits for operators' requests in flight: at first, when a command may be asking other members, and
// once clients wait too. A command from another member may have only just arrived then, so it gets as long as that
// member waits for the response.
const (
	commandGrace       = 3 * time.Second
	lastCommandGrace   = 100 * time.Millisecond
	memberCommandGrace = 2 * time.Second
)

// pause has new commands wait in the kernel's accept queue until resume is called or the new process serves them, and
// lets those in flight finish.
func (m *Server) Pause() (resume func()) {
	resume = m.listeners.Pause()
	m.listeners.Wait(commandGrace)
	return resume
}

// BlockChanges makes sure that nothing is confirmed that the snapshot lacks. Commands can also come from other members,
// and through a directory service.
func (m *Server) BlockChanges() (unblock func()) {
	m.listeners.WaitFor(memberCommandGrace, func(c net.Conn) bool {
		call, ok := c.(interface{ Private() bool })
		return ok && call.Private()
	})
	m.listeners.Wait(lastCommandGrace)
	m.Changes.Lock()
	return m.Changes.Unlock
}

// SaveListeners returns copies of the listening sockets for the new process.
func (m *Server) SaveListeners() []inherit.Kept { return m.listeners.Keep() }

// CloseUnused closes the inherited listeners that this process has not taken into use.
func (m *Server) CloseUnused() { m.listeners.Disown() }

// inherit takes over the listeners of the previous process.
func (m *Server) InheritListeners(list []inherit.Kept) {
	m.listeners.Resume(list)
	m.hadSocket = slices.ContainsFunc(list, func(k inherit.Kept) bool { return k.Network == "unix" })
}

// reserve opens the addresses that the old process did not have, while it can still go on.
func (m *Server) ReservePorts() error {
	for _, b := range []conf.Bind{m.o.Config.Gateway.Operators.Listen, m.o.Config.Gateway.Operators.Probe} {
		if err := m.open(b, make(map[netip.AddrPort]bool), func(l net.Listener) (func(), error) { return func() {}, l.Close() }); err != nil {
			return err
		}
	}
	return nil
}
