package gateway

import (
	"log/slog"

	"github.com/kzfast/kzfast/conf"
)

// TryBuild returns the error that [New] would. It creates no directory, so it cannot tell whether kz:storage is writable.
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
