package cluster

import (
	"crypto/tls"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
)

// A relay is a connection on which one member passes a client on to another. It is like a call, but the cluster only
// accepts it and supplies the TLS: the bytes are carried by event loops at both ends.

// RelayByte is the first byte of a relay. TLS 1.3 follows.
const RelayByte = 0x52

type relays struct {
	*memberTLS
	handler atomic.Pointer[func(net.Conn)]
	ready   chan struct{} // closed when incoming relays need not wait for the handler any more
	once    sync.Once
}

// init has incoming relays wait for the handler after an upgrade. The other members have gone on dialing during the pause,
// and the new process accepts those connections before it has restored its clients.
func (r *relays) init(label string, o *Options) {
	r.memberTLS, r.ready = newMemberTLS(label, o), make(chan struct{})
	if o.Before == nil {
		r.release()
	}
}

func (r *relays) release() { r.once.Do(func() { close(r.ready) }) }

func (r *relays) take(s *stream) {
	select {
	case <-r.ready:
	case <-s.mux.done:
	}
	if handle := r.handler.Load(); handle != nil {
		(*handle)(s.Conn)
	}
	s.Close()
}

// HandleRelays has handle called with each incoming relay, behind its first byte. The connection is closed when handle
// returns, so that has to duplicate the socket.
func (c *Cluster) HandleRelays(handle func(net.Conn)) {
	c.relays.handler.Store(&handle)
	c.relays.release()
}

// RelayServerTLS returns the TLS of incoming relays.
func (c *Cluster) RelayServerTLS() *tls.Config { return c.relays.accepts }

// RelayClientTLS returns the TLS for one relay to m.
func (c *Cluster) RelayClientTLS(m Member) *tls.Config { return c.relays.dials(nameOf(m.Addr)) }

// RelaySource returns the address from which a relay has to be dialed, so that the other members see this one at its own.
// It is zero if any will do.
func (c *Cluster) RelaySource() netip.Addr {
	if c.sockets == nil || c.sockets.source == nil {
		return netip.Addr{}
	}
	return c.sockets.source.(*net.TCPAddr).AddrPort().Addr().Unmap()
}

// BackendRelayByte is the first byte of a relay on which a member asks for a connection to a backend. TLS 1.3 follows.
const BackendRelayByte = 0x42

// HandleBackendRelays is [Cluster.HandleRelays] for backend relays. newHandler gets their TLS. Without a cluster key
// anybody could complete that handshake, so all backend relays are refused.
func (c *Cluster) HandleBackendRelays(newHandler func(*tls.Config) func(net.Conn)) {
	if len(c.o.Keys) > 0 {
		handle := newHandler(c.backendRelays.accepts)
		c.backendRelays.handler.Store(&handle)
	}
	c.backendRelays.release()
}

// BackendRelayTLS returns the TLS for one backend relay to the member at addr.
func (c *Cluster) BackendRelayTLS(addr netip.AddrPort) *tls.Config {
	return c.backendRelays.dials(nameOf(addr))
}
