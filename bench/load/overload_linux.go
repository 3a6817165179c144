package load

import (
	"runtime/debug"
	"time"
)

// arrivalBurst bounds the connections dialled between two polls, so that a generator that is behind
// its rate still reads responses.
const arrivalBurst = 16

// An overloader has clients arrive at a fixed rate, whatever the server does. Each leaves when it has its
// 101, or after Options.Patience. The slots form a ring that takes that long to go round, so the
// arrival of a client is the moment at which the previous one in its slot gives up.
type overloader struct {
	g        *generator
	start    time.Time
	arrived  int64
	admitted int64
}

func (v *overloader) data(c *conn, p []byte) error {
	_, ok, err := v.g.upgraded(c, p)
	if ok {
		v.admitted++
		v.g.close(c)
	}
	return err
}

func (v *overloader) gone(*conn, error) error {
	v.g.result.Failed++
	return nil
}

// pace starts the clients that are due until end.
func (v *overloader) pace(end time.Time) error {
	g := v.g
	for now := time.Now(); now.Before(end); now = time.Now() {
		due := int64(now.Sub(v.start).Seconds() * float64(g.o.Rate))
		for range min(due-v.arrived, arrivalBurst) {
			c := g.conns[v.arrived%int64(len(g.conns))]
			g.close(c)
			if err := g.dial(c, g.to.door(c.at), g.request); err != nil {
				return err
			}
			v.arrived++
		}
		wait := time.Millisecond
		if v.arrived < due {
			wait = 0
		}
		if err := g.turn(wait); err != nil {
			return err
		}
	}
	return nil
}

func (g *generator) overload() error {
	debug.SetGCPercent(200) // fresh pages for thousands of handshakes would cost more than collecting
	v := &overloader{g: g, start: time.Now()}
	for range g.o.waiting() {
		g.add(v)
	}
	if err := v.pace(v.start.Add(g.o.Warmup)); err != nil {
		return err
	}
	s, err := g.begin()
	if err != nil {
		return err
	}
	before := *v
	if err := v.pace(s.from.Add(g.o.Duration)); err != nil {
		return err
	}
	g.result.Arrived = v.arrived - before.arrived
	return g.end(s, v.admitted-before.admitted)
}
