package tunnels

import (
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/session"
)

// An inner is a rendezvous URI to which this gateway connects from behind a firewall, to open reverse tunnels.
type inner struct {
	*reverse.Inner // nil before Run
	conf           *conf.Meeting
	dialer         *backends.Rendezvous
	inlets         []*accept.Inlet        // one for each name, in the order of conf.Names
	current        *atomic.Pointer[inner] // the running generation's inner; tunnels outlive a generation
	started        bool                   // an earlier generation has already started the tunnels
}

func (in *inner) run(t *Tunnels, e *engine.Engine, self reverse.Gateway) {
	m := in.conf
	for _, r := range m.Names {
		in.inlets = append(in.inlets, accept.NewInlet(t.Listeners, engine.PipeAddr(r.Pipe), t.Monitor))
	}
	if in.Inner != nil {
		in.current.Store(in)
		return
	}
	current := new(atomic.Pointer[inner])
	in.current = current
	current.Store(in)
	o := reverse.InnerOptions{
		Self: self, URI: m.Place.String(), Host: m.Place.Authority(), Target: m.Place.Path, Secure: m.Place.Secure(),
		FollowMembers: m.Roams, MaxBackoff: m.Retry, IdleConns: m.Spare, Inactivity: m.Inactivity, Log: t.Log,
		Resolve: func(address string) (at []netip.AddrPort, pending bool) { return current.Load().dialer.Addrs(address) },
		Dial: func(l *engine.Loop, d reverse.Endpoint, open func(session.Transport) session.Handler) {
			current.Load().dialer.Dial(l, d.Host, d.Address, d.At, open)
		},
	}
	for i, r := range m.Names {
		n := &reverse.InnerName{RawURI: r.Written}
		initName(&n.Name, r)
		n.Open = func(c *engine.Conn, client netip.AddrPort) engine.Handler {
			return current.Load().inlets[i].Open(c, client)
		}
		n.Ready = func() bool { return current.Load().inlets[i].Ready() }
		o.Names = append(o.Names, n)
	}
	in.Inner = reverse.NewInner(e, o)
}

// Drain stops or resumes accepting clients from outer gateways.
func (t *Tunnels) Drain(draining bool) {
	for _, in := range t.inners {
		in.Drain(draining)
	}
}

// IsInner reports whether this is an inner gateway: one that opens reverse tunnels from behind a firewall.
func (t *Tunnels) IsInner() bool { return len(t.inners) > 0 }

// IsRedundant reports whether this gateway opens reverse tunnels, and other gateways serve all of its tunnel names too.
func (t *Tunnels) IsRedundant() bool {
	return t.IsInner() && !slices.ContainsFunc(t.inners, func(in *inner) bool { return !in.IsRedundant() })
}
