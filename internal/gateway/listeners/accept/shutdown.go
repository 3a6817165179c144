package accept

import (
	"context"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
)

// Activity counts the connections that a graceful shutdown waits for.
type Activity struct {
	Active int // connections with a request in flight, or with bytes that the peer has not acknowledged
	New    int // connections that have not sent a request yet
}

// CloseIdle closes the HTTP/1 connections that are between two requests, sends GOAWAY on those that speak HTTP/2, and
// counts what is left. It visits every connection, so it is not for frequent use while there are many.
func (ls *Listeners) CloseIdle(ctx context.Context) (Activity, error) {
	all := Activity{New: ls.Engine.Shaking()}
	counted := make(chan Activity, len(ls.Workers))
	for i, w := range ls.Workers {
		if !w.Loop.Post(func() { ls.closeIdleOn(i, counted) }) {
			return all, session.ErrStopped
		}
	}
	for range ls.Workers {
		select {
		case own := <-counted:
			all.Active, all.New = all.Active+own.Active, all.New+own.New
		case <-ctx.Done():
			return all, ctx.Err()
		}
	}
	return all, nil
}

// closeIdleOn does the work of CloseIdle on one loop, in batches.
func (ls *Listeners) closeIdleOn(loop int, counted chan<- Activity) {
	streams := ls.streams[loop]
	unasked := streams.Leave()
	own := Activity{Active: unasked + streams.Unfinished() + streams.ExpectsCalls() + ls.Workers[loop].Holding(), New: streams.Silent()}
	ls.Engine.Loop(loop).WalkConns(func(c *engine.Conn, h engine.Handler) {
		switch state := front.CloseIfIdle(h); {
		case state == front.ConnActive, c.Sending(), session.AwaitsBackend(h):
			own.Active++
		case state == front.ConnNew:
			own.New++
		}
	}, func() { counted <- own })
}

// ResetOnExit implements [front.Options.ResetOnExit]. It does nothing for a connection without its own socket: if the
// process dies, the peer of an HTTP/2 stream or a tunnel sees an abnormal end anyway.
func ResetOnExit(t session.Transport, reset bool) {
	var linger unix.Linger
	if reset {
		linger.Onoff = 1
	}
	_ = t.Control(func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &linger) })
}

// ClientPorts are the TCP ports that a drain can close, so that clients try the next address of their host name. Ports
// that inner gateways or operators use are not among them.
type ClientPorts struct{ *Listeners }

// A PortSet selects client ports by what they serve. Each set includes the ones before it. Snapshots store the numeric
// values.
type PortSet uint32

// These are the sets of ports that a drain can close.
const (
	NoPorts      PortSet = iota
	TCPPorts             // The ports of tcp and ssl accepts.
	SessionPorts         // Also those that serve only WebSockets and event streams, none of them behind a balancer.
	AllPorts
)

// has reports whether k is one of the ports of s.
func (s PortSet) has(k *socket) bool {
	switch {
	case s == NoPorts || !k.isClientPort():
		return false
	case s == AllPorts || k.raw != nil:
		return true
	}
	return s == SessionPorts && !slices.ContainsFunc(k.routes, servesWhileDraining) && !k.hasBalancee()
}

// hasBalancee reports whether a service on k is behind a balancer, so that other members relay clients to k.
func (k *socket) hasBalancee() bool {
	for _, p := range k.ports {
		if slices.ContainsFunc(p.placed, func(a placed) bool { return len(a.service.Balances) > 0 }) {
			return true
		}
	}
	return false
}

// Addrs returns the addresses of the ports in set.
func (p ClientPorts) Addrs(set PortSet) (addrs []string) {
	for _, k := range p.sockets {
		if set.has(k) {
			addrs = append(addrs, report.Address(k.addr))
		}
	}
	return addrs
}

// SetClosed records which ports should be closed. A generation that is already listening also needs a call of Apply.
func (p ClientPorts) SetClosed(set PortSet) { p.drained.Store(uint32(set)) }

// Apply closes or reopens the ports of the running generation. Connections stay open.
func (p ClientPorts) Apply() {
	p.binding.Lock()
	defer p.binding.Unlock()
	for _, k := range p.sockets {
		switch {
		case !k.isClientPort():
		case k.listener != nil && k.isDrained(p.Listeners):
			k.withdraw()
		case k.shut:
			k.reopenOrRetry(p.Listeners)
		}
	}
}

// isWithdrawn reports whether k has to be closed, because its service is withdrawn or the member is draining or
// shutting down.
func (k *socket) isWithdrawn(ls *Listeners) bool {
	return k.raw != nil && k.raw.Unbound.Load() || k.isDrained(ls) || k.retired.Load()
}

func (k *socket) isDrained(ls *Listeners) bool { return PortSet(ls.drained.Load()).has(k) }

func (k *socket) isClientPort() bool {
	return !k.udp && !k.meets && !k.hasAdmin && engine.PipeName(k.addr) == ""
}
