package cluster

import (
	"crypto/tls"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
)

// A relay is a connection on which one member forwards a client to another. It is secured like a call between members,
// but the cluster only accepts it and supplies the TLS configuration. Event loops at both ends carry the data.

// RelayByte is the first byte of a connection on which one member relays a client to another. A TLS 1.3 handshake
// follows it.
const RelayByte = 0x52

type relays struct {
	*memberTLS
	handler atomic.Pointer[func(net.Conn)]
	ready   chan struct{} // closed when incoming relays need not wait for the handler any more
	once    sync.Once
}

// init sets up the TLS configuration. After a binary upgrade, it makes incoming relays wait for the handler: the other
// members have kept dialing during the pause, and the new process accepts those connections before it has restored its
// clients.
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

// HandleRelays sets the handler for incoming relays, whose first byte has already been read. The connection is closed
// when handle returns, so handle must duplicate the socket.
func (c *Cluster) HandleRelays(handle func(net.Conn)) {
	c.relays.handler.Store(&handle)
	c.relays.release()
}

// RelayServerTLS returns the TLS configuration for incoming relays.
func (c *Cluster) RelayServerTLS() *tls.Config { return c.relays.serverConfig }

// RelayClientTLS returns the TLS configuration for one relay to m.
func (c *Cluster) RelayClientTLS(m Member) *tls.Config { return c.relays.clientConfig(nameOf(m.Addr)) }

// RelaySource returns the source address for dialing relays, so that the other members see this one's cluster address.
// It is zero if any address will do.
func (c *Cluster) RelaySource() netip.Addr {
	if c.sockets == nil || c.sockets.source == nil {
		return netip.Addr{}
	}
	return c.sockets.source.(*net.TCPAddr).AddrPort().Addr().Unmap()
}

// BackendRelayByte is the first byte of a relay on which a member asks for a connection to a backend. TLS 1.3 follows.
const BackendRelayByte = 0x42

// HandleBackendRelays is like [Cluster.HandleRelays], for backend relays. newHandler receives their TLS configuration.
// Without a cluster key anybody could complete that handshake, so all backend relays are then refused.
func (c *Cluster) HandleBackendRelays(newHandler func(*tls.Config) func(net.Conn)) {
	if len(c.o.Keys) > 0 {
		handle := newHandler(c.backendRelays.serverConfig)
		c.backendRelays.handler.Store(&handle)
	}
	c.backendRelays.release()
}

// BackendRelayTLS returns the TLS configuration for one backend relay to the member at addr.
func (c *Cluster) BackendRelayTLS(addr netip.AddrPort) *tls.Config {
	return c.backendRelays.clientConfig(nameOf(addr))
}
