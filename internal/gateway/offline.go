package gateway

import (
	"log/slog"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/explain"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
)

// explain describes how g would handle a request now, for 'kzfast explain'. It has no side effects.
func (g *Gateway) explain(q api.Inquiry) (*api.Explanation, error) {
	return explain.Request(explain.Gateway{
		Config: g.cfg, Listeners: g.listeners, Refusals: g.refusals, Front: g.frontOptions(),
		ServiceOf: func(c *conf.Service) session.Service { return g.services.byConf[c].ws },
		Subrequest: func(f *conf.ForwardAuth, v loophttp.Requester) (upstream.Preview, []byte) {
			return g.services.authServers[authServerKey{f.AsService().Connects[0], f.Timeout}].PreviewSubrequest(v)
		},
	}, q)
}

// Offline builds the gateway of cfg without starting it, and returns a function that explains requests until discard is
// called. cfg may be meant for another host.
func Offline(cfg *conf.Config) (explain func(api.Inquiry) (*api.Explanation, error), discard func(), err error) {
	g, discard, err := buildUnstarted(cfg, true)
	if err != nil {
		return nil, nil, err
	}
	g.activate()
	g.members.Own.FillTable()
	return g.explain, discard, nil
}

// TryBuild builds and discards the gateway of cfg, and returns the error that [New] would. It creates no directory, so
// it cannot tell whether kz:storage is writable.
func TryBuild(cfg *conf.Config) error {
	_, discard, err := buildUnstarted(cfg, false)
	if err == nil {
		discard()
	}
	return err
}

func buildUnstarted(cfg *conf.Config, offline bool) (g *Gateway, discard func(), err error) {
	g, err = newGeneration(cfg, Options{Logger: slog.New(slog.DiscardHandler), readOnly: true, offline: offline}, nil)
	return g, func() {
		(&Reload{next: g}).Discard()
		g.lifetime.Cancel()
		g.names.Stop()
	}, err
}
