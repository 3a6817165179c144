package engine

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

// The test's goroutine stands for a handshake on the only processor. Without giveWay, a parked loop runs only when the runtime's
// monitor has polled the network for it, every 10 ms.
func TestParkedLoopsRunWhenAHandshakeGivesWay(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const rounds, checks = 200, 3
	e := start(t, Options{Loops: checks*loopsPerCheck - 1})
	e.stormUntil.Store(int64(time.Hour))
	for _, l := range e.loop {
		awaitMode(t, l, parked)
	}
	prompt := 0
	for round := range rounds {
		ran := make(chan struct{}, 1)
		e.loop[round%len(e.loop)].Post(func() { ran <- struct{}{} })
		for range checks {
			e.giveWay()
		}
		prompt += len(ran)
		receive(t, "the posted task", ran)
	}
	if prompt < rounds/2 { // a loop may be preempted
		t.Errorf("the loop ran first in %d of %d rounds", prompt, rounds)
	}
}

func TestStormParksBusyLoopsAndStarvesNone(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	e := start(t, Options{Loops: 2})
	c := dial(t, listen(t, e, echoSend.on).Addr())
	var done atomic.Bool
	defer done.Store(true)
	var work func()
	work = func() {
		if !done.Load() {
			e.Loop(0).Post(work)
		}
	}
	work()
	inMode(t, e.Loop(0), polling, func() {})
	e.stormUntil.Store(int64(time.Hour))
	for _, l := range e.loop {
		awaitMode(t, l, parked)
	}
	roundTrip(t, c, []byte("in the storm"))
	done.Store(true)
	thaw, _ := e.Freeze()
	_, _ = c.Write([]byte("frozen"))
	e.giveWay()
	thaw()
	wantRead(t, c, []byte("frozen"))
}

func TestLoopSendsInBatchesWhileAStormLasts(t *testing.T) {
	e := start(t, Options{Loops: 1, Sends: SendNoRing})
	var batched atomic.Bool
	echo := funcs{data: func(c *Conn, p []byte) {
		batched.Store(e.loop[0].batch.wants(c))
		c.Send(p)
	}}
	c := dial(t, listen(t, e, echo.on).Addr())
	for _, storm := range []time.Duration{time.Hour, 0} {
		e.stormUntil.Store(int64(storm))
		awaitMode(t, e.loop[0], parked)
		for range 2 * probeEvery {
			roundTrip(t, c, []byte("one at a time"))
		}
		if got := batched.Load(); got != (storm > 0) {
			t.Errorf("in a storm of %v, batched = %v", storm, got)
		}
	}
}
