package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/proc"
)

// CheckHeadline reports a workload or server that was asked for and that the headline table does not have.
func (b *Bench) CheckHeadline() error {
	for _, name := range b.Workloads {
		if !slices.ContainsFunc(contests(), func(c contest) bool { return c.isNamed(name) }) {
			return fmt.Errorf("no row %q in the table of make benchpublish; -list names them", name)
		}
	}
	for _, name := range b.Servers {
		if !strings.HasPrefix(name, own) && !slices.Contains(headlineServers, name) {
			return fmt.Errorf("no server %q in the table of make benchpublish; it has %s", name, strings.Join(headlineServers, ", "))
		}
	}
	return nil
}

// BuildHeadline compiles what [Bench.RunHeadline] needs.
func (b *Bench) BuildHeadline(ctx context.Context) error {
	asked := b.Servers
	defer func() { b.Servers = asked }()
	var needed []string
	for _, c := range b.contests() {
		needed = append(needed, b.serversOf(c)...)
	}
	b.Servers = needed
	return b.Build(ctx)
}

// serversOf lists the servers that were asked for in c. kzfast comes first, and always takes part.
func (b *Bench) serversOf(c contest) []string {
	names := []string{own}
	if c.setup != cluster { // two clusters would need the same ports
		names = append(names, twin)
		for _, name := range otherBuilds {
			if b.hasBuild(name) {
				names = append(names, name)
			}
		}
	}
	for _, name := range c.peers {
		if isKzfast(name) || b.wanted(name) {
			names = append(names, name)
		}
	}
	return names
}

// RunHeadline measures what [Report.WriteHeadline] needs. A server that fails has samples with an error; the run goes on.
func (b *Bench) RunHeadline(ctx context.Context) ([]Sample, error) {
	if err := errors.Join(b.CheckHeadline(), b.setUp(), b.makeFiles(), proc.AdoptOrphans()); err != nil {
		return nil, err
	}
	end, err := b.backEnds(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	origin, err := b.start(ctx, "origin", b.LoadCPU, conf.Origin, []string{b.bin("origin"), conf.Origin, b.pages()}, false)
	if err != nil {
		return nil, err
	}
	defer origin.kill()
	host, port := split(conf.BackUDP)
	udp, err := b.launch("back-udpecho", b.LoadCPU, []string{b.bin("floor-c"), "udpecho", host, port}, false) // it is up long before any proxy
	if err != nil {
		return nil, err
	}
	defer udp.kill()
	return b.runStages(ctx), ctx.Err()
}

// runStages passes through all setups once for each round. A stage that cannot start fails only its own rows.
func (b *Bench) runStages(ctx context.Context) []Sample {
	start := time.Now()
	var sofar Report
	record := func(list []contest, round int, samples []Sample, err error) {
		sofar.Samples = append(sofar.Samples, samples...)
		if err == nil || ctx.Err() != nil {
			return
		}
		for _, c := range list {
			failed := Sample{Workload: c.name, Server: own, Round: round + 1, Error: err.Error()}
			sofar.Samples = append(sofar.Samples, failed)
			b.say("%s", c.progress([]Sample{failed}))
		}
	}
	if idle := slices.Concat(b.dueContests(freshSite, 0, &sofar), b.dueContests(fresh, 0, &sofar)); len(idle) > 0 {
		samples, err := b.runIdle(ctx, idle)
		record(idle, 0, samples, err)
	}
	for round := range b.Rounds {
		for _, s := range b.setups() {
			isOverLimit := round >= leastRounds && b.Limit > 0 && time.Since(start) > b.Limit
			if ctx.Err() != nil || isOverLimit {
				return sofar.Samples
			}
			if list := b.dueContests(s, round, &sofar); len(list) > 0 {
				samples, err := b.runStage(ctx, s, list, round)
				record(list, round, samples, err)
			}
		}
	}
	return sofar.Samples
}

// setups lists those that the contests need, in the order of the table, without those of [Bench.runIdle].
func (b *Bench) setups() (list []setup) {
	for _, c := range b.contests() {
		if c.setup != fresh && c.setup != freshSite && !slices.Contains(list, c.setup) {
			list = append(list, c.setup)
		}
	}
	return list
}

// runStage starts new servers for one setup, ages them, and plays one round of each contest.
func (b *Bench) runStage(ctx context.Context, s setup, list []contest, round int) (all []Sample, err error) {
	st, err := b.newStage(ctx, s, list)
	if err != nil {
		return nil, err
	}
	defer st.close()
	for _, c := range list {
		if why := st.entrant(own).leftOut; why != "" {
			all = append(all, Sample{Workload: c.name, Server: own, LeftOut: why})
			continue
		}
		var present []*entrant
		for _, name := range b.serversOf(c) {
			if e := st.entrant(name); e.leftOut == "" {
				present = append(present, e)
			} else {
				all = append(all, Sample{Workload: c.name, Server: name, LeftOut: e.leftOut})
			}
		}
		c.load.Hybrid = st.hybrid
		all = append(all, b.playRound(ctx, c, present, round)...)
	}
	return all, nil
}
