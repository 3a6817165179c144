package accept

import (
	"context"
	"slices"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
)

// A shutdown closes ("retires") the ports that could only reject new clients. A load balancer or a client tries the
// next address after a refused connection, but not after a connection that was accepted and then closed, or after a
// 503.

// Retire closes the client ports that serve neither HTTP requests nor a balancer, and returns their addresses. They
// never reopen. Clients in the listen queue are accepted first, and connections stay open.
//
// A port is spared if needsPort reports true for one of its routes. hasSpared then tells the caller to try again later.
func (p ClientPorts) Retire(needsPort func(*session.Route) bool) (closed []string, hasSpared bool) {
	p.binding.Lock()
	defer p.binding.Unlock()
	isNeeded := func(r *front.Route) bool { return needsPort(&r.Route) }
	for _, k := range p.sockets {
		switch {
		case p.closed, k.retired.Load(), !k.isClientPort(), slices.ContainsFunc(k.routes, servesWhileDraining):
		case slices.ContainsFunc(k.routes, isNeeded):
			hasSpared = true
		default:
			k.retired.Store(true)
			if k.listener != nil {
				closed = append(closed, report.Address(k.listener.Addr()))
				k.withdraw()
			}
		}
	}
	return closed, hasSpared
}

// servesWhileDraining reports whether r serves new clients even while its member refuses new sessions.
func servesWhileDraining(r *front.Route) bool { return r.Handler != nil || r.Balancer != nil }

// HasHandshakes reports whether a client of a retired port may still be setting up its session: in its PROXY header,
// its TLS handshake or its WebSocket handshake. It visits every connection, and closes the idle ones as
// [Listeners.CloseIdle] does. It reports false if ctx ends.
func (p ClientPorts) HasHandshakes(ctx context.Context) bool {
	hasTLS := slices.ContainsFunc(p.sockets, func(k *socket) bool { return k.retired.Load() && k.shaker != nil })
	if hasTLS && p.Engine.Shaking() > 0 {
		return true
	}
	results := make(chan bool, len(p.Workers))
	for i, w := range p.Workers {
		if !w.Loop.Post(func() { p.findHandshakeOn(i, results) }) {
			return false
		}
	}
	for range p.Workers {
		select {
		case found := <-results:
			if found {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// findHandshakeOn does the work of HasHandshakes on one loop, in batches.
func (p ClientPorts) findHandshakeOn(loop int, result chan<- bool) {
	var found bool
	p.Engine.Loop(loop).WalkConns(func(c *engine.Conn, h engine.Handler) {
		if !found && mayBeHandshake(h) {
			k, _ := p.socketFor(c.LocalAddr(), false)
			found = k != nil && k.retired.Load()
		}
	}, func() { result <- found })
}

// mayBeHandshake reports whether h handles a connection that has yet to send a request, or to get its response.
func mayBeHandshake(h engine.Handler) bool {
	switch h.(type) {
	case *beforeProxied, *beforeTLS:
		return true
	}
	state := front.CloseIfIdle(h)
	return state == front.ConnNew || state == front.ConnActive
}
