package backends

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// roomInterval is how often displaced clients are counted, and a batch of them is closed. A client is displaced if
	// its hash key now selects another backend than the one that it is connected to.
	roomInterval = time.Second
	// lateArrivals is how long counting continues after the routing has changed, to include clients that were still
	// connecting. Counting visits every connection, so it is otherwise skipped while no client is displaced.
	lateArrivals = 30 * time.Second
	// Displaced clients are moved within rehomeBatches intervals, as in a slow start. A batch has at least
	// minRehomeBatch clients, so that a few move at once.
	rehomeBatches  = 10
	minRehomeBatch = 20
)

// HasRooms reports whether any service assigns clients to backends by hash, and so needs [Monitor.WatchRooms].
func (w *Monitor) HasRooms() bool { return slices.ContainsFunc(w.all, (*Service).hasRooms) }

func (s *Service) hasRooms() bool { return s.pool != nil && s.pool.RoutesByHashOnly() }

// WatchRooms counts the clients that the hash policy has displaced, and closes them where kz:connect.rehome is on. It
// returns when ctx ends.
func (w *Monitor) WatchRooms(ctx context.Context, loops []*session.Worker) {
	services := slices.DeleteFunc(slices.Clone(w.all), func(s *Service) bool { return !s.hasRooms() })
	for ctx.Err() == nil {
		for _, s := range services {
			if s.displaced.Load() > 0 || time.Since(s.pool.RoutingChanged()) < lateArrivals {
				s.countDisplaced(ctx, loops)
				s.rehome(ctx, loops)
			}
		}
		tasks.Pause(ctx, roomInterval)
	}
}

func (s *Service) homeOf(c session.Session) *upstream.Backend {
	return s.pool.RebalanceTarget(c.Served())
}

func (s *Service) countDisplaced(ctx context.Context, loops []*session.Worker) {
	n, err := session.CountReturnable(ctx, loops, func(c session.Session) bool { return s.homeOf(c) != nil })
	if err != nil {
		return
	}
	s.displaced.Store(int64(n))
	if n == 0 {
		s.batch = 0
	} else {
		s.batch = max(s.batch, minRehomeBatch, (n+rehomeBatches-1)/rehomeBatches)
	}
}

// rehome closes one batch of the clients whose hash key now selects another backend, so that they reconnect to it. A
// client stays connected if that backend passes health checks but fails real clients.
func (s *Service) rehome(ctx context.Context, loops []*session.Worker) {
	if s.batch == 0 || !s.Config.Upstream().Rehome {
		return
	}
	n, _ := session.SendBack(ctx, loops, s.batch, func(c session.Session) bool {
		home := s.homeOf(c)
		return home != nil && home.Stats.Up()
	})
	if n > 0 {
		s.Log.Info("displaced clients closed", "service", s.Config.Name, "clients", n)
	}
}

// splitRooms returns an alarm if clients with the same hash key, such as a chat room, are split across backends.
// Hashing by client address raises no alarm, because such clients share no state.
func (s *Service) splitRooms() (t api.Trouble, ok bool) {
	n := s.displaced.Load()
	if n == 0 || s.Config.Upstream().Hash == (upstream.Sticky{}) {
		return t, false
	}
	t.Name, t.About, t.Severity, t.Lasts = "rooms_split", s.Config.Name, api.Warning, report.MishapTime
	t.Text = fmt.Sprintf("rooms of %s are split: new clients get another backend than %d of the connected ones", s.Config.Label(), n)
	t.Remedy = "have those clients reconnect, or set <kz:connect.rehome> to on; the service is at " + report.Place(s.Config.Pos)
	if s.Config.Upstream().Rehome {
		t.Remedy = "none is needed: they are closed with 1012 as soon as their own backend serves clients"
	}
	return t, true
}
