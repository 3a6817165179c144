package backends

import (
	"log/slog"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/session"
)

func TestCompressionPauseBelongsToItsConnectURI(t *testing.T) {
	const tornado, neighbor = "ws://backend.test:9000/tornado", "ws://backend.test:9000/node"
	var state registry.Registry
	// load commits a configuration with one service for each URI.
	load := func(uris ...string) (offers []*session.CompressionOffers) {
		d := &Dialer{Log: slog.New(slog.DiscardHandler), Scope: state.NewScope()}
		for _, uri := range uris {
			u, err := conf.ParseURI(uri)
			if err != nil {
				t.Fatal(err)
			}
			offers = append(offers, d.Dialing(u, &conf.Service{Connects: []conf.URI{u}}, 0).Offers)
		}
		d.Scope.Commit()
		return offers
	}
	now := time.Unix(1_800_000_000, 0)
	offers := load(tornado, tornado, neighbor)
	offers[0].NoteUnusable("/tornado", now)
	if offers[1].Allows("/tornado", now) {
		t.Error("a second service with the same backend offers compression")
	}
	if !offers[2].Allows("/node", now) {
		t.Error("another backend on the same host has lost compression")
	}
	if load(tornado)[0].Allows("/tornado", now) {
		t.Error("a reload has ended the pause")
	}
	if load(neighbor); !load(tornado)[0].Allows("/tornado", now) {
		t.Error("the pause has outlasted the removal of its backend")
	}
}
