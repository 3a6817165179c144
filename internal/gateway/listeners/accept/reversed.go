package accept

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// An Inlet is the listener for clients that arrive through a reverse tunnel under one name. Any loop may call its
// methods.
type Inlet struct {
	ls     *Listeners
	socket *socket
	routes []inletRoute
	open   func(accepted) engine.Handler
}

type inletRoute struct {
	*front.Route
	isHealthy func() bool
}

// A HealthMonitor starts checking the backends of a service. Its result reports whether one of them is healthy; it is
// called on the loops.
type HealthMonitor func(*conf.Service) (isHealthy func() bool)

// NewInlet returns the inlet of the pipe at addr. It must be called after Plan.
func NewInlet(ls *Listeners, addr netip.AddrPort, monitor HealthMonitor) *Inlet {
	k, _ := ls.socketFor(addr, false)
	in := &Inlet{ls: ls, socket: k, open: ls.openOn(k)}
	if k.raw != nil {
		in.routes = append(in.routes, inletRoute{k.raw, monitor(k.owner)})
		return in
	}
	for _, x := range k.portOf(addr).placed {
		r, _ := ls.RouteFor(x.service, x.accept) // Plan has already built the route
		in.routes = append(in.routes, inletRoute{r, monitor(x.service)})
	}
	return in
}

// Ready reports whether a new client from the reverse tunnel would be served: the gateway has capacity, and a service
// with the tunnel's name accepts clients and has a healthy backend.
func (in *Inlet) Ready() bool {
	return !in.ls.Full() && slices.ContainsFunc(in.routes, func(r inletRoute) bool { return !r.Unbound.Load() && !r.Draining.Load() && r.isHealthy() })
}

// Open starts serving a client.
func (in *Inlet) Open(c *engine.Conn, client netip.AddrPort) engine.Handler {
	return in.ls.overTLS(in.socket, client, in.open)(c)
}

// SocketOf strips the wrappers that give t a proxied client's address. It returns nil for an HTTP/2 stream.
func SocketOf(t session.Transport) session.Transport {
	switch p := t.Peer(); {
	case p.Source == transport.HTTP2:
		return nil
	case p.Via != nil:
		return SocketOf(p.Via)
	}
	return t
}

// Carry attaches x, a restored stream of a reverse tunnel, to the saved connection that it carries. That connection has
// no socket, and fd is the number that it had in the old process.
func (p *Passage) Carry(fd int, x *engine.Carried) {
	if p.numbers == nil {
		p.numbers = make(map[int]int)
		for i := range p.Streams {
			if k := &p.Streams[i].Conn; k.IsCarried() {
				p.numbers[k.FD] = i
			}
		}
	}
	if i, kept := p.numbers[fd]; kept {
		p.Streams[i].Conn.CarriedBy(x)
	}
	p.carried = append(p.carried, x)
}

// TunnelPassage is the [Passage] for the connections of reverse tunnels, which do not count as lost clients if they are
// not restored.
type TunnelPassage struct{ *Passage }

// Save implements [session.Passage].
func (p TunnelPassage) Save(t session.Transport) (int, bool) {
	n, ok := p.Passage.Save(t)
	if ok {
		p.Streams[n].Nobody = true
	}
	return n, ok
}

// saveSpliced saves a socketless conn and the socket that it is spliced to.
func (p *Passage) saveSpliced(c, socket *engine.Conn) {
	if n, ok := p.Save(c); ok {
		if other, ok := p.Save(socket); ok {
			p.Streams[n].Joined = other + 1
		}
	}
}

// restoreSpliced restores the pairs of spliced connections that saveSpliced has saved for a binary upgrade.
func (p *Passage) restoreSpliced() {
	for i := range p.Streams {
		if other := p.Streams[i].Joined - 1; other >= 0 && other < len(p.Streams) {
			p.Resumed[i], p.Resumed[other] = true, true
			p.Try(func() { p.Loop.ContinueJoined(&p.Streams[i].Conn, &p.Streams[other].Conn) })
		}
	}
}
