package run

import (
	"context"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

const (
	overloadFactor   = 2.5 // arrivals over capacity
	overloadPatience = time.Second
	// overloadWarmup outlasts the 1.7 s for which a first-in, first-out queue still serves clients in time.
	overloadWarmup = 2 * time.Second
)

// overload measures the capacity of a server, then lets a multiple of it arrive.
func (b *Bench) overload(ctx context.Context, o load.Options) (*load.Result, error) {
	o.Mode = load.Handshake
	probe := b.startPlayer(ctx, o)
	r, err := probe.play()
	probe.stop()
	if err != nil {
		return nil, err
	}
	o.Mode, o.Rate, o.Patience = load.Overload, int(overloadFactor*1e6/r.PerMillion()), overloadPatience
	o.Warmup, o.Duration = overloadWarmup, time.Second
	return b.drive(ctx, o)
}

// capacity is the rate of new clients on a core that does nothing else, for a result of [Bench.overload].
func capacity(r *load.Result) float64 { return float64(r.Options.Rate) / overloadFactor }

// overloadReached is the rate at which clients really arrived, as a multiple of the capacity.
func overloadReached(r *load.Result) float64 {
	return float64(r.Arrived) / r.Elapsed.Seconds() / capacity(r)
}
