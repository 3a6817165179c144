package run

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// idleTurns measures all rounds of e on the first turn, and hands out one result per turn.
func (b *Bench) idleTurns(ctx context.Context, c contest, e *entrant) turn {
	var results []*load.Result
	var errs []error
	return func(s *Sample) error {
		if results == nil {
			results, errs = b.overlapIdle(ctx, c, e)
		}
		s.Result = results[s.Round-1]
		return errs[s.Round-1]
	}
}

// overlapIdle gives each round its own process and port. A round mostly waits for memory to settle, so the rounds overlap.
// Their starts are staggered, so that one has about finished connecting when the next begins to.
func (b *Bench) overlapIdle(ctx context.Context, c contest, e *entrant) ([]*load.Result, []error) {
	results, errs := make([]*load.Result, b.roundsOf(c)), make([]error, b.roundsOf(c))
	stagger := timeToConnect(b.contestOptions(c, e))
	var rounds sync.WaitGroup
	for round := range results {
		if round > 0 {
			select {
			case <-time.After(stagger):
			case <-ctx.Done():
			}
		}
		server := b.newEntrantAt(ctx, e.name, e.setup, conf.IdlePorts+round) // replaces the last round's configuration file
		if server.leftOut != "" || ctx.Err() != nil {
			errs[round] = cmp.Or(ctx.Err(), errors.New(server.leftOut))
			continue
		}
		if errs[round] = b.enter(ctx, server); errs[round] == nil {
			rounds.Go(func() {
				defer server.kill()
				results[round], errs[round] = b.drive(ctx, b.contestOptions(c, server))
			})
		}
	}
	rounds.Wait()
	return results, errs
}

// timeToConnect is an estimate for a slow core.
func timeToConnect(o load.Options) time.Duration {
	if o.Cert != "" {
		return time.Duration(o.Conns) * 1200 * time.Microsecond
	}
	return time.Duration(o.Conns) * 150 * time.Microsecond
}
