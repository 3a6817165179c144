package run

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

// A pacing says how the servers of a contest share the time of a round.
type pacing int

const (
	inTurns  pacing = iota // many short turns each
	together               // one turn, all at the same time
	oneByOne               // one turn each, because the load cannot be divided
)

// turnsOf returns how many turns each server has in a round of c, and their length.
func (b *Bench) turnsOf(c contest) (turns int, length time.Duration) {
	total := max(c.load.Duration, b.Duration)
	if c.pacing != inTurns {
		return 1, total
	}
	length = max(c.turn, b.Turn)
	turns = max(int(total/length), 1)
	if c.load.Mode == h2loadMode {
		turns = max(turns/h2loadTurns, 1) * h2loadTurns
	}
	return turns, length
}

// playRound plays one round of c, and returns a sample for each entrant.
func (b *Bench) playRound(ctx context.Context, c contest, entrants []*entrant, round int) (samples []Sample) {
	options := make([]load.Options, len(entrants))
	for i, e := range entrants {
		options[i] = b.contestOptions(c, e)
		if browser := options[i].Browser; browser != nil && c.name == e.primedFor+byH2load {
			browser.Prime = 0
		}
		e.primedFor = c.name
	}
	var note string
	if c.setup == compression {
		note = matchCompression(ctx, entrants, options)
	}
	began, others := time.Now(), watchOthers()
	sides := b.sidesOf(ctx, c, entrants, options)
	defer stopAll(sides)
	if c.pacing == inTurns {
		attachMeters(sides, options)
	}
	if c.pacing == together {
		playTogether(sides)
	} else {
		turns, _ := b.turnsOf(c)
		takeTurns(ctx, sides, turns)
	}
	if ctx.Err() != nil { // An interrupted round is no failure.
		return nil
	}
	busy := max(others(), b.busyBefore)
	for i, e := range entrants {
		s := sides[i].sample(c.name, e.name, round)
		s.Note, s.Busy = note, busy
		samples = append(samples, s)
	}
	if c.setup == accessLog {
		b.checkAccessLogs(ctx, entrants, samples)
	}
	b.say("%s (%.1f s)", c.progress(samples), time.Since(began).Seconds())
	return samples
}

// sidesOf prepares all sides, at once unless the load depends on the timing of its warm-up.
func (b *Bench) sidesOf(ctx context.Context, c contest, entrants []*entrant, options []load.Options) []*side {
	if c.load.Mode == h2loadMode {
		return b.h2loadSides(ctx, entrants, options)
	}
	sides := make([]*side, len(entrants))
	prepare := func(i int) { sides[i] = b.sideOf(ctx, entrants[i], options[i]) }
	if c.load.Flood == 0 && !c.load.Queued { // Thousands of TLS handshakes at once on one core would time out.
		atOnce(len(sides), prepare)
		return sides
	}
	for _, i := range rand.Perm(len(sides)) {
		prepare(i)
	}
	return sides
}

// attachMeters gives each side the meter of its server. Two loads on one server share theirs.
func attachMeters(sides []*side, options []load.Options) {
	meters := map[int]*meter{}
	for i, o := range options {
		if meters[o.PID] == nil {
			meters[o.PID] = newMeter(o.PID)
		}
		sides[i].meter = meters[o.PID]
	}
}

// sideOf connects the load of e and warms it up.
func (b *Bench) sideOf(ctx context.Context, e *entrant, o load.Options) *side {
	switch {
	case e.err != nil:
		return &side{err: e.err}
	case e.setup.isStarting():
		return &side{turn: func() (*load.Result, error) { return b.startup(ctx, e) }}
	case o.Mode == load.Overload:
		return &side{turn: b.inNewProcess(ctx, e, o, b.overload)}
	case o.Mode == load.Broadcast:
		return &side{turn: b.broadcastTurns(ctx, e, o)}
	case o.Mode == load.Stays:
		return &side{turn: func() (*load.Result, error) { return b.upgrade(ctx, e, o) }}
	}
	p := b.startPlayer(ctx, o)
	switch {
	case o.Flood > 0:
		return aloneSide(p, o.PID)
	case e.setup == siteAtRest && o.Mode == load.Echo:
		return &side{turn: func() (*load.Result, error) { return playDuringScrape(ctx, e, p) }, stop: p.stop}
	}
	return &side{turn: p.play, stop: p.stop}
}

// inNewProcess gives each turn a process of its own.
func (b *Bench) inNewProcess(ctx context.Context, e *entrant, o load.Options, measure func(context.Context, load.Options) (*load.Result, error)) turn {
	return func() (*load.Result, error) {
		if err := b.enter(ctx, e); err != nil {
			return nil, err
		}
		defer e.kill()
		o.PID = e.process.cmd.Process.Pid
		return measure(ctx, o)
	}
}

// contestOptions describe one turn of e.
func (b *Bench) contestOptions(c contest, e *entrant) load.Options {
	o := c.load
	if e.name == secondLoad {
		o = c.second
	}
	_, o.Duration = b.turnsOf(c)
	o.Warmup = max(o.Warmup, b.Warmup)
	if o.Flood > 0 { // The generator stalls while the kernel grows its descriptor table.
		o.Warmup = o.Duration
	}
	if e.isKzfast() { // The others give no memory back.
		o.Settle = b.Settle
	}
	if o.Mode == load.Idle || o.Mode == load.Broadcast {
		o.Conns /= max(b.Scale, 1)
	}
	return b.aimedAt(e, o)
}
