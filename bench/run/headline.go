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
		isAskedFor := strings.HasPrefix(name, own) || b.wanted(name)
		if isAskedFor && name != twin {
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
	return b.runStages(ctx), ctx.Err()
}

// runStages passes through all setups until the rounds are played. A stage that cannot start fails only its own rows.
func (b *Bench) runStages(ctx context.Context) (all []Sample) {
	start := time.Now()
	for round := range b.Rounds {
		for _, s := range b.setups() {
			if ctx.Err() != nil || round > 0 && b.Limit > 0 && time.Since(start) > b.Limit {
				return all
			}
			list := slices.DeleteFunc(b.contests(), func(c contest) bool { return c.setup != s || round >= b.roundsOf(c) })
			if len(list) == 0 {
				continue
			}
			samples, err := b.runStage(ctx, s, list, round)
			all = append(all, samples...)
			if err != nil && ctx.Err() == nil {
				for _, c := range list {
					all = append(all, Sample{Workload: c.name, Server: own, Round: round + 1, Error: err.Error()})
					b.say("%s", c.progress(all[len(all)-1:]))
				}
			}
		}
	}
	return all
}

// setups lists those that the contests need, in the order of the table.
func (b *Bench) setups() (list []setup) {
	for _, c := range b.contests() {
		if !slices.Contains(list, c.setup) {
			list = append(list, c.setup)
		}
	}
	return list
}

func (b *Bench) roundsOf(c contest) int {
	if c.rounds > 0 {
		return min(c.rounds, b.Rounds)
	}
	return b.Rounds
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

// turnOrder is the order of n servers in a round. It rotates and changes direction, so that none
// always comes first or after the same other one.
func turnOrder(round, n int) []int {
	order := make([]int, n)
	for i := range order {
		order[i] = (round + i) % n
	}
	if n > 2 && round/n%2 == 1 {
		slices.Reverse(order)
	}
	return order
}
