//go:build linux

package soak

import (
	"sync/atomic"
	"time"
)

// A chaosLoad is how much traffic clients, backends and the feed may cause together.
type chaosLoad string

const (
	loadSilent  chaosLoad = "silent"  // none: open connections stand still, and there are no new ones
	loadTrickle chaosLoad = "trickle" // one connect, write or read for each chaosTrickleInterval
	loadBusy    chaosLoad = "busy"    // each at its own pace
)

// chaosTrickleInterval leaves a loop some 60 ms between two events.
const chaosTrickleInterval = 10 * time.Millisecond

// A chaosPhase is a period of the timeline with one load.
type chaosPhase struct {
	load     chaosLoad
	from, to time.Duration
}

// chaosPhases fill chaosSpan. The silence comes after a busy phase, so that it finds connections in every state.
var chaosPhases = []chaosPhase{
	{loadBusy, 0, 3500 * time.Millisecond},
	{loadSilent, 3500 * time.Millisecond, 6500 * time.Millisecond},
	{loadTrickle, 6500 * time.Millisecond, 8500 * time.Millisecond},
	{loadBusy, 8500 * time.Millisecond, chaosSpan},
}

// A chaosPacer holds all traffic to the load of the current phase. Outside of the phases it holds nothing back.
type chaosPacer struct{ calm atomic.Pointer[chaosCalm] }

// A chaosCalm is a silent or trickling phase that has begun.
type chaosCalm struct {
	turns <-chan time.Time // nil in a silence
	over  chan struct{}
}

// follow plays the phases of a timeline that begins at epoch.
func (p *chaosPacer) follow(phases []chaosPhase, epoch time.Time) {
	defer p.enter(nil)
	trickle := time.NewTicker(chaosTrickleInterval)
	defer trickle.Stop()
	for _, phase := range phases {
		switch phase.load {
		case loadSilent:
			p.enter(&chaosCalm{over: make(chan struct{})})
		case loadTrickle:
			p.enter(&chaosCalm{turns: trickle.C, over: make(chan struct{})})
		case loadBusy:
			p.enter(nil)
		}
		time.Sleep(time.Until(epoch.Add(phase.to)))
	}
}

func (p *chaosPacer) enter(next *chaosCalm) {
	if previous := p.calm.Swap(next); previous != nil {
		close(previous.over)
	}
}

// awaitTurn returns when the caller may connect, write or read once.
func (p *chaosPacer) awaitTurn() {
	for calm := p.calm.Load(); calm != nil; calm = p.calm.Load() {
		select {
		case <-calm.turns:
			return
		case <-calm.over:
		}
	}
}
