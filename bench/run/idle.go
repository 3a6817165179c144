package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// runIdle measures all rounds of the contests of memory. Each sample has its own process and port. It mostly waits for
// memory to settle, so the samples overlap: one has about finished connecting when the next begins to.
func (b *Bench) runIdle(ctx context.Context, list []contest) ([]Sample, error) {
	if err := errors.Join(b.makeStore(), b.makeSite(list)); err != nil {
		return nil, err
	}
	st := new(stage)
	defer st.close()
	if err := b.startSiteBackend(ctx, st, freshSite); err != nil {
		return nil, err
	}
	samples := b.idlePlan(list)
	var running sync.WaitGroup
	for i := range samples {
		s := &samples[i]
		c := contestNamed(s.Workload)
		e := b.newEntrantAt(ctx, s.Server, c.setup, conf.IdlePorts+i) // This replaces the last sample's configuration file.
		s.LeftOut = e.leftOut
		if s.LeftOut != "" || ctx.Err() != nil {
			continue
		}
		var err error
		name := fmt.Sprint(e.name, ".", e.port)
		if e.args, err = b.fromCopy(name, e.args); err == nil {
			err = b.enter(ctx, e)
		}
		if err != nil {
			s.Error = err.Error()
			continue
		}
		o := b.contestOptions(c, e)
		measure := func() {
			defer b.removeCopy(name)
			defer e.kill()
			var err error
			if s.Result, err = b.drive(ctx, o); err != nil {
				s.Error = err.Error()
			}
			b.say("%s", c.progress([]Sample{*s}))
		}
		if !e.isKzfast() { // It has nothing to wait for.
			measure()
			continue
		}
		running.Go(measure)
		select {
		case <-time.After(timeToConnect(o)):
		case <-ctx.Done():
		}
	}
	running.Wait()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return samples, nil
}

// idlePlan lists the samples to take. Those of other products come first, since they do not overlap.
func (b *Bench) idlePlan(list []contest) []Sample {
	var others, ours []Sample
	for _, c := range list {
		for round := range b.roundsOf(c) {
			for _, server := range b.serversOf(c) {
				s := Sample{Workload: c.name, Server: server, Round: round + 1}
				if isKzfast(server) {
					ours = append(ours, s)
				} else {
					others = append(others, s)
				}
			}
		}
	}
	return append(others, ours...)
}

// idleBackend spreads the builds of kzfast over the backends, because one lacks the open files for all their idle clients.
func idleBackend(server string) string {
	builds := append([]string{own, twin}, otherBuilds...)
	return conf.Backs[slices.Index(builds, server)%len(conf.Backs)]
}

// timeToConnect is an estimate for a slow core.
func timeToConnect(o load.Options) time.Duration {
	if o.Cert != "" {
		return time.Duration(o.Conns) * 800 * time.Microsecond
	}
	return time.Duration(o.Conns) * 100 * time.Microsecond
}
