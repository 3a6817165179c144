package run

import (
	"cmp"
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
)

// On a virtual machine, the cost of an operation drifts by a third within seconds. So the servers of a round all run at
// once and take short turns in a random order: the drift meets them alike, and cancels out in their ratios.

// A turn puts load on one server once.
type turn func() (*load.Result, error)

// A side is one server's part in a round.
type side struct {
	turn  turn
	stop  func() // ends the load; may be nil
	meter *meter // nil if the time between the turns does not count

	sum *load.Result // of the turns so far
	err error        // the first; no turn follows it
}

// A meter finds the CPU time that a server uses between its turns, such as for timers and garbage collection.
type meter struct {
	read func() (time.Duration, error)
	last time.Duration
}

// newMeter watches the process pid and its descendants.
func newMeter(pid int) *meter {
	pids, err := proc.Tree(pid)
	return &meter{read: func() (time.Duration, error) {
		if err != nil {
			return 0, err
		}
		return proc.CPU(pids)
	}}
}

// lap returns the CPU time of the server since the last call.
func (s *side) lap() time.Duration {
	if s.meter == nil || s.err != nil {
		return 0
	}
	before := s.meter.last
	s.meter.last, s.err = s.meter.read()
	return s.meter.last - before
}

// play adds one turn to the sum, with what the server has done since the last.
func (s *side) play() {
	deferred := s.lap()
	if s.err != nil {
		return
	}
	r, err := s.turn()
	if err != nil {
		s.err = err
		return
	}
	s.lap() // The turn has counted its own time.
	r.ServerCPU += deferred
	if s.sum != nil {
		r.Extend(s.sum)
	}
	s.sum = r
}

// sample returns the outcome of the round.
func (s *side) sample(row, server string, round int) Sample {
	sample := Sample{Workload: row, Server: server, Round: round + 1, Result: s.sum}
	if s.err != nil {
		sample.Error = strings.TrimSpace(s.err.Error())
	}
	return sample
}

// takeTurns gives each side so many turns. Nobody has its next turn before all have had this one.
func takeTurns(ctx context.Context, sides []*side, turns int) {
	for _, s := range sides {
		s.lap()
	}
	for range turns {
		for _, i := range rand.Perm(len(sides)) {
			sides[i].err = cmp.Or(sides[i].err, ctx.Err())
			sides[i].play()
		}
	}
	for _, s := range sides {
		deferred := s.lap()
		if s.sum != nil {
			s.sum.ServerCPU += deferred
		}
	}
}

// playTogether gives all sides one turn at the same time, for loads that leave the core mostly idle.
func playTogether(sides []*side) {
	atOnce(len(sides), func(i int) {
		sides[i].lap()
		sides[i].play()
	})
}

// atOnce calls f concurrently for each number below n, and waits for all calls.
func atOnce(n int, f func(i int)) {
	var calls sync.WaitGroup
	for _, i := range rand.Perm(n) {
		calls.Go(func() { f(i) })
	}
	calls.Wait()
}

func stopAll(sides []*side) {
	for _, s := range sides {
		if s.stop != nil {
			s.stop()
		}
	}
}
