package load

import (
	"errors"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/kzfast/kzfast/bench/proc"
)

// pause lies between connecting and the first round. A Go server that has never been idle is in a cheaper state
// than one that has: its runtime's monitor thread still sleeps for long periods.
const pause = 30 * time.Millisecond

// rounds calls play for a warm-up round, and again for as long as Options.Next asks. A round begins and ends with
// nothing in flight and the server at rest, so its CPU time belongs to exactly the messages that play counts.
func (g *generator) rounds(play func(end time.Time) (int64, error)) error {
	if err := errors.Join(g.sleep(pause), g.processes()); err != nil {
		return err
	}
	if err := g.round(play, g.o.Warmup); err != nil {
		return err
	}
	g.pooled = newRecord()
	for g.o.Next(g.result) {
		if err := g.round(play, g.o.Duration); err != nil {
			return err
		}
	}
	return nil
}

// round stores the result of one call of play.
func (g *generator) round(play func(end time.Time) (int64, error), length time.Duration) error {
	s, err := g.newSpan()
	if err != nil {
		return err
	}
	n, err := play(s.from.Add(length))
	if err != nil {
		return err
	}
	elapsed := time.Since(s.from)
	if err := errors.Join(g.awaitRest(), g.end(s, n)); err != nil {
		return err
	}
	g.result.Options, g.result.Elapsed = g.o, elapsed
	if g.afterRound != nil {
		err = g.afterRound()
	}
	collectIfDue()
	return err
}

// awaitRest serves the connections while the server finishes its work, such as a garbage collection.
func (g *generator) awaitRest() error {
	return proc.AwaitRest(g.pids, func(d time.Duration) error {
		g.ep.await(d)
		return g.turn(0)
	})
}

// collectIfDue collects the generator's garbage once its heap has doubled. The collector is off during rounds.
func collectIfDue() {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(heap)
	if heap[0].Value.Uint64() > 2*heap[1].Value.Uint64() {
		runtime.GC()
	}
}

// storeLatency stores the latency of a round, and that of all rounds since the warm-up.
func (g *generator) storeLatency(record *hdrhistogram.Histogram) {
	g.result.Latency = latency(record)
	if g.pooled != nil {
		g.pooled.Merge(record)
		g.result.Pooled = latency(g.pooled)
	}
}

// round exchanges messages until end, and waits for the last ones.
func (e *echoer) round(end time.Time) (int64, error) {
	before := e.count
	var err error
	if e.g.o.Rate > 0 {
		err = e.follow(newSchedule(e.sent, e.g.o.Rate, time.Until(end)))
	} else {
		e.more = true
		e.begin(0)
		err = e.g.until("echo", e.progress, func() bool { return !time.Now().Before(end) })
		e.more = false
	}
	if err != nil {
		return 0, err
	}
	if err := e.drain(); err != nil {
		return 0, err
	}
	if e.record != nil {
		e.g.storeLatency(e.record)
	}
	return e.count - before, e.endFlood()
}

// round requests pages until end, and waits for the last ones.
func (p *pager) round(end time.Time) (int64, error) {
	before := p.count
	if err := p.begin(); err != nil {
		return 0, err
	}
	err := p.g.until("pages", func() int64 { return p.count }, func() bool {
		p.more = time.Now().Before(end)
		return p.waiting == 0
	})
	return p.count - before, err
}

// idleRound counts the server's wake-ups until end.
func (g *generator) idleRound(end time.Time) (int64, error) {
	before, err := proc.Wakeups(g.pids)
	if err != nil {
		return 0, err
	}
	if err := g.sleep(time.Until(end)); err != nil {
		return 0, err
	}
	after, err := proc.Wakeups(g.pids)
	g.result.Wakeups = after - before
	return 0, err
}

// round makes new connections until end, and waits for the last ones.
func (u *churner) round(end time.Time) (int64, error) {
	before := u.count
	u.budget, u.g.conns = -1, nil
	if err := u.start(u.g.o.Conns); err != nil {
		return 0, err
	}
	err := u.g.until(string(u.g.o.Mode), u.progress, func() bool {
		if !time.Now().Before(end) {
			u.budget = 0
		}
		return u.active == 0
	})
	return u.count - before, err
}
