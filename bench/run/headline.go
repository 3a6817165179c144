package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
)

// roundsPerProcess is less than all because a process keeps its luck: with one for 20 rounds, runs differed by 15%.
// Six rounds are the fewest that bound a median with 95% confidence.
const roundsPerProcess = 6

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
	if b.Base != "" && b.wanted(otherCheckout) && c.setup != cluster { // two clusters would need the same ports
		names = append(names, otherCheckout)
	}
	for _, name := range c.peers {
		if strings.HasPrefix(name, own) || b.wanted(name) {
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
	for first := 0; first < b.Rounds; first += roundsPerProcess {
		for _, s := range b.setups() {
			if ctx.Err() != nil || first > 0 && b.Limit > 0 && time.Since(start) > b.Limit {
				return all
			}
			list := slices.DeleteFunc(b.contests(), func(c contest) bool { return c.setup != s || first >= b.endOfPass(c, first) })
			if len(list) == 0 {
				continue
			}
			samples, err := b.runStage(ctx, s, list, first)
			all = append(all, samples...)
			if err != nil && ctx.Err() == nil {
				for _, c := range list {
					all = append(all, Sample{Workload: c.name, Server: own, Round: first + 1, Error: err.Error()})
					b.say("%s", c.progress(all[len(all)-1]))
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
	if b.OtherRounds > 0 && !inFamily(c.name, leadingRows) {
		return min(b.OtherRounds, b.Rounds)
	}
	return b.Rounds
}

// endOfPass is the round before which a pass that begins with first ends. Rounds of idle clients overlap, so the first pass has them all.
func (b *Bench) endOfPass(c contest, first int) int {
	switch {
	case c.load.Mode != load.Idle:
		return min(first+roundsPerProcess, b.roundsOf(c))
	case first == 0:
		return b.roundsOf(c)
	}
	return first
}

// runStage starts the servers of one setup, ages them, and plays roundsPerProcess rounds of each contest.
func (b *Bench) runStage(ctx context.Context, s setup, list []contest, first int) (all []Sample, err error) {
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
		all = append(all, b.runContest(ctx, c, present, first)...)
	}
	return all, nil
}

// runContest has the entrants take turns, from the round numbered first.
func (b *Bench) runContest(ctx context.Context, c contest, entrants []*entrant, first int) (all []Sample) {
	options := make([]load.Options, len(entrants))
	for i, e := range entrants {
		options[i] = b.contestOptions(c, e)
	}
	var note string
	if c.setup == compression {
		note = matchCompression(ctx, entrants, options)
	}
	turns := make([]turn, len(entrants))
	for i, e := range entrants {
		var stop func()
		turns[i], stop = b.turnOf(ctx, c, e, options[i])
		defer stop()
	}
	others := watchOthers()
	for round := first; round < b.endOfPass(c, first) && ctx.Err() == nil; round++ {
		for _, i := range turnOrder(round, len(entrants)) {
			s := Sample{Workload: c.name, Server: entrants[i].name, Round: round + 1, Note: note}
			if err := turns[i](&s); err != nil {
				s.Error = err.Error()
			}
			if ctx.Err() != nil { // an interrupted turn is no failure
				break
			}
			b.say("%s", c.progress(s))
			all = append(all, s)
		}
	}
	busy := max(others(), b.busyBefore)
	for i := range all {
		all[i].Busy = busy
	}
	if c.setup == accessLog {
		b.checkAccessLogs(ctx, entrants, all)
	}
	return all
}

// A turn measures one server once.
type turn func(*Sample) error

// turnOf prepares the turns of e. Most loads keep their connections until stop.
func (b *Bench) turnOf(ctx context.Context, c contest, e *entrant, o load.Options) (t turn, stop func()) {
	stop = func() {}
	switch {
	case e.err != nil:
		return func(*Sample) error { return e.err }, stop
	case e.setup == startingSite:
		return func(s *Sample) error { return b.startup(ctx, e, s) }, stop
	case o.Mode == h2loadMode:
		return b.h2loadTurns(ctx, e, o), stop
	case o.Mode == load.Overload:
		return b.inNewProcess(ctx, e, o, b.overload), stop
	case o.Mode == load.Idle:
		return b.idleTurns(ctx, c, e), stop
	case o.Mode == load.Broadcast:
		return b.broadcastTurns(ctx, e, o), stop
	case o.Mode == load.Stays:
		return func(s *Sample) error { return b.upgrade(ctx, e, o, s) }, stop
	}
	p := b.startPlayer(ctx, o)
	if o.Flood > 0 {
		return aloneTurns(p, o.PID)
	}
	if e.setup == scrapedSite {
		return func(s *Sample) error { return playDuringScrape(ctx, e, p, s) }, p.stop
	}
	return func(s *Sample) (err error) {
		s.Result, err = p.play()
		return err
	}, p.stop
}

// inNewProcess gives each turn a process of its own.
func (b *Bench) inNewProcess(ctx context.Context, e *entrant, o load.Options, measure func(context.Context, load.Options, *Sample) error) turn {
	return func(s *Sample) error {
		if err := b.enter(ctx, e); err != nil {
			return err
		}
		defer e.kill()
		o.PID = e.process.cmd.Process.Pid
		return measure(ctx, o, s)
	}
}

func (b *Bench) measureOnce(ctx context.Context, o load.Options, s *Sample) (err error) {
	s.Result, err = b.drive(ctx, o)
	return err
}

func (b *Bench) contestOptions(c contest, e *entrant) load.Options {
	o := c.load
	if e.name == secondLoad {
		o = c.second
	}
	o.Warmup, o.Duration = b.Warmup, max(o.Duration, b.Duration)
	if o.Flood > 0 { // the generator stalls while the kernel grows its descriptor table
		o.Warmup = o.Duration
	}
	if e.isKzfast() { // the others give no memory back
		o.Settle = b.Settle
	}
	if o.Mode == load.Idle || o.Mode == load.Broadcast {
		o.Conns /= max(b.Scale, 1)
	}
	return b.aimedAt(e, o)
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
