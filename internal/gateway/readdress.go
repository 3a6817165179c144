package gateway

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/listeners/hostwatch"
	"github.com/kzfast/kzfast/internal/gateway/operators/process"
	"github.com/kzfast/kzfast/internal/service/broadcast"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// A hostNetwork connects a generation to the watcher of the host's network.
type hostNetwork struct{ *Gateway }

// watched returns the parts of the gateway that must react to a change of the host's network, or nil if there are none.
func (g hostNetwork) watched() *hostwatch.Gateway {
	sockets, joined := accept.Network{Listeners: g.listeners}, g.members.Joined
	if joined == nil && len(sockets.Watched()) == 0 && !slices.ContainsFunc(g.cfg.Services, receivesDatagrams) {
		return nil
	}
	w := &hostwatch.Gateway{
		Member: g.members.ID, Rejoin: g.rejoin, Reload: g.reload, Elsewhere: func() netip.Addr { return netip.Addr{} },
		Listeners: func() []hostwatch.Listener { return append(sockets.Watched(), g.members.Listeners()...) },
	}
	if joined != nil {
		w.Elsewhere = joined.Elsewhere
	}
	if g.process.Reloads > 0 {
		w.Reloaded = g.process.Loaded
	}
	return w
}

func receivesDatagrams(s *conf.Service) bool {
	return slices.ContainsFunc(s.Accepts, func(a *conf.Accept) bool { return a.URI.Scheme == "udp" }) ||
		s.Type == "broadcast" && slices.ContainsFunc(s.Connects, func(u conf.URI) bool { return s.Carrier(u).URI.Scheme == "udp" })
}

func (g hostNetwork) rejoin(changed bool) error {
	if changed && g.members.Joined != nil {
		g.members.Joined.NetworkChanged()
	}
	var host udp.Host
	err := accept.Network{Listeners: g.listeners}.Rejoin(&host)
	for _, s := range g.services.list {
		if b, ok := s.run.(*broadcast.Service); ok {
			err = cmp.Or(err, b.Rejoin(&host))
		}
	}
	return err
}

// reload starts a reload after a change of the host's network. It refuses if the configuration or the executable has
// changed too, because only the operator should apply those changes; an alarm then notifies the operator.
func (g hostNetwork) reload() error {
	switch {
	case g.opts.Reloads == nil:
		return errors.ErrUnsupported
	case g.cfg.Changed() || process.ProgramChanged():
		return errors.New("the configuration or the binary has changed on disk; run 'kzfast reload' to apply that too")
	}
	_, err := g.opts.Reloads.Reload(false)
	return err
}
