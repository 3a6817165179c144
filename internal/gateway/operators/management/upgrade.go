package management

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
)

// These limit how long a binary upgrade waits for admin requests in flight. commandGrace applies while clients are
// still served, and the shorter lastCommandGrace once new clients are kept waiting. memberCommandGrace applies to
// requests from other cluster members, and equals their timeout.
const (
	commandGrace       = 3 * time.Second
	lastCommandGrace   = 100 * time.Millisecond
	memberCommandGrace = 2 * time.Second
)

// Pause stops accepting admin connections for a binary upgrade, and waits up to 3 s for the requests in flight. New
// connections stay in the listen backlog until resume is called or the new process accepts them.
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

// SaveListeners duplicates the admin and health check listening sockets, for the new process of a binary upgrade to
// inherit.
func (m *Server) SaveListeners() []inherit.Kept { return m.listeners.Keep() }

// CloseUnused closes the inherited listeners that this process has not taken into use.
func (m *Server) CloseUnused() { m.listeners.Disown() }

// InheritListeners takes over the listeners of the previous process.
func (m *Server) InheritListeners(list []inherit.Kept) {
	m.listeners.Resume(list)
	m.hadSocket = slices.ContainsFunc(list, func(k inherit.Kept) bool { return k.Network == "unix" })
}

// CheckListenAddresses checks that the configured addresses can be opened, while a failed upgrade can still be rolled
// back.
func (m *Server) CheckListenAddresses() error {
	for _, b := range []conf.Bind{m.o.Config.Gateway.Operators.Listen, m.o.Config.Gateway.Operators.Probe} {
		if err := m.open(b, make(map[netip.AddrPort]bool), func(l net.Listener) (func(), error) { return func() {}, l.Close() }); err != nil {
			return err
		}
	}
	return nil
}
