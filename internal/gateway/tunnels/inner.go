package tunnels

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/gateway/dial"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/session"
)

// An inner is a rendezvous that this gateway dials.
type inner struct {
	*reverse.Inner // nil before Run
	conf           *conf.Meeting
	dialer         *dial.Meeting
}

func (in *inner) run(t *Tunnels, e *engine.Engine, self reverse.Gateway) {
	m := in.conf
	o := reverse.InnerOptions{
		Self: self, URI: m.Place.String(), Host: m.Place.Authority(), Target: m.Place.Path, Secure: m.Place.Secure(),
		FollowMembers: m.Roams, MaxBackoff: m.Retry, IdleConns: m.Spare, Inactivity: m.Inactivity, Log: t.Log, Resolve: in.dialer.Doors,
		Dial: func(l *engine.Loop, d reverse.Endpoint, open func(session.Transport) session.Handler) {
			in.dialer.Dial(l, d.Host, d.Address, d.At, open)
		},
	}
	for _, r := range m.Names {
		n := &reverse.InnerName{RawURI: r.Written}
		initName(&n.Name, r)
		inlet := accept.NewInlet(t.Listeners, n.Addr, t.Monitor)
		n.Open, n.Ready = inlet.Open, inlet.Ready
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

// Inside reports whether this is an inner gateway.
func (t *Tunnels) Inside() bool { return len(t.inners) > 0 }

// Relieved reports whether this is an inner gateway, and other inner gateways serve all of its names.
func (t *Tunnels) Relieved() bool {
	return t.Inside() && !slices.ContainsFunc(t.inners, func(in *inner) bool { return !in.IsRedundant() })
}
