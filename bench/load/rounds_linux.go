package load

import (
	"runtime"
	"time"

	"github.com/kzfast/kzfast/bench/proc"
)

// pause lies between connecting and the first round. A Go server that has never been idle is in a cheaper state
// than one that has: its runtime's monitor thread still sleeps for long periods.
const pause = 100 * time.Millisecond

// linger is how long the server's CPU time still counts after the last response of a round, so that
// it includes closing connections and a garbage collection under way.
const linger = 15 * time.Millisecond

// rounds calls play for a warm-up round, and again for as long as Options.Next asks. A round begins and
// ends with nothing in flight, so its CPU time belongs to exactly the messages that play counts.
func (g *generator) rounds(play func(end time.Time) (int64, error)) error {
	if err := g.sleep(pause); err != nil {
		return err
	}
	for length := g.o.Warmup; ; length = g.o.Duration {
		s, err := g.begin()
		if err != nil {
			return err
		}
		n, err := play(s.from.Add(length))
		if err != nil {
			return err
		}
		elapsed := time.Since(s.from)
		if err := g.sleep(linger); err != nil {
			return err
		}
		if err := g.end(s, n); err != nil {
			return err
		}
		g.result.Options, g.result.Elapsed = g.o, elapsed
		runtime.GC() // the collector is off during rounds
		if !g.o.Next(g.result) {
			return nil
		}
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
		e.g.result.Latency = latency(e.record)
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
