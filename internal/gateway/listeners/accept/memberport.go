package accept

import (
	"crypto/tls"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
)

// relayedHeadBytes is the maximum size of a relayed request's header block. The first member has already applied
// kz:http.header.max and kz:http.uri.max.
const relayedHeadBytes = 1 << 20

// RelayHandler returns the handler for the connections on which other members relay resume requests. They use TLS with
// config, and arrive at the cluster port, so they do not depend on any generation's sockets.
func (ls *Listeners) RelayHandler(config *tls.Config) func(net.Conn) {
	// Trust every address as a proxy, because the TLS configuration admits only cluster members.
	everywhere := proxies{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	p := &port{vouchers: ls.Vouchers, proxies: everywhere}
	p.FromMembers, p.Forwarded = true, p.clientOf
	p.Head.MaxBytes, p.Head.MaxTarget, p.Head.MaxHeaders = relayedHeadBytes, relayedHeadBytes, 512
	p.Head.DotSegments = true // a resume request finds its session by ID, and the first member has checked the path
	e, workers := ls.Engine, ls.Workers
	open := engine.NewHandshaker(config, engine.HandshakeOptions{Timeout: handshakeTimeout}).Open(func(t *engine.TLS) engine.Handler {
		return workers[t.Loop().Index()].Open(t, &p.Port)
	})
	var turn atomic.Uint32
	return func(c net.Conn) {
		if fd := inherit.Copy(c); fd > 0 {
			e.Loop(int(turn.Add(1))%e.NumLoops()).Adopt(fd, open)
		}
	}
}
