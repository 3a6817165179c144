package accept

import (
	"crypto/tls"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// relayedHeadBytes bounds the head of a relayed request. The first member has applied kz:http.header.max and kz:http.uri.max.
const relayedHeadBytes = 1 << 20

// RelayHandler returns what serves the connections on which other members relay returning clients, over TLS by config.
// Those arrive at the cluster port, so they do not depend on any generation's sockets.
func (ls *Listeners) RelayHandler(config *tls.Config) func(net.Conn) {
	everywhere := proxies{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")} // the TLS admits only members
	p := &port{vouchers: ls.Vouchers, proxies: everywhere}
	p.FromMembers, p.Forwarded = true, p.clientOf
	p.Head.MaxBytes, p.Head.MaxTarget, p.Head.MaxHeaders = relayedHeadBytes, relayedHeadBytes, 512
	p.Head.DotSegments = true // a return finds its session by its ID, and the first member has checked the path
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
