package management

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// These bound how long an upgrade waits for operators' commands in flight. commandGrace applies while clients are still
// served, and lastCommandGrace once they wait too. A command from another member may have only just arrived then, so it
// gets memberCommandGrace, which is that member's timeout.
const (
	commandGrace       = 3 * time.Second
	lastCommandGrace   = 100 * time.Millisecond
	memberCommandGrace = 2 * time.Second
)

// Pause leaves new commands in the kernel's accept queue, until resume is called or the new process serves them. It waits
// for the commands in flight.
func (m *Server) Pause() (resume func()) {
	resume = m.listeners.Pause()
	m.listeners.Wait(commandGrace)
	return resume
}

// BlockChanges blocks all commands that change state, so that none succeeds without being in the snapshot. Pause is not
// enough, since commands also come from other members and through a [CommandCenter].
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

// InheritListeners takes over the listeners of the previous process.
func (m *Server) InheritListeners(list []inherit.Kept) {
	m.listeners.Resume(list)
	m.hadSocket = slices.ContainsFunc(list, func(k inherit.Kept) bool { return k.Network == "unix" })
}

// ReservePorts checks that the configured addresses can be opened, while a failed upgrade can still be rolled back.
func (m *Server) ReservePorts() error {
	for _, b := range []conf.Bind{m.o.Config.Gateway.Operators.Listen, m.o.Config.Gateway.Operators.Probe} {
		if err := m.open(b, make(map[netip.AddrPort]bool), func(l net.Listener) (func(), error) { return func() {}, l.Close() }); err != nil {
			return err
		}
	}
	return nil
}
