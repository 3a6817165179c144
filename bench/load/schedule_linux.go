package load

import (
	"math/rand/v2"
	"slices"
	"time"
)

// floodRecovery is the time that a server gets to close the connections of a flood, before another server's turn.
const floodRecovery = 200 * time.Millisecond

// A schedule has the times at which the messages of one round are due. They are random, as those of independent
// clients are. No two are the same, or servers that are measured at the same time would always wake in the same order.
type schedule struct {
	start   time.Time
	first   int64 // number of the round's first message in the run
	offsets []time.Duration
}

func newSchedule(first int64, rate int, length time.Duration) *schedule {
	length = max(length.Round(10*time.Millisecond), 10*time.Millisecond)
	offsets := make([]time.Duration, max(int(float64(rate)*length.Seconds()), 1))
	for i := range offsets {
		offsets[i] = rand.N(length)
	}
	slices.Sort(offsets)
	return &schedule{start: time.Now(), first: first, offsets: offsets}
}

// due is the time of message k of the run.
func (s *schedule) due(k int64) time.Time { return s.start.Add(s.offsets[k-s.first]) }

// follow sends the messages of s, during a flood if the options ask for one. It sleeps in between, because a server
// with two loops shares the generator's core.
func (e *echoer) follow(s *schedule) error {
	g := e.g
	e.schedule, e.record = s, newRecord()
	if g.o.Flood > 0 {
		e.flood = g.startFlood(g.o.Flood)
	}
	for last := s.first + int64(len(s.offsets)); e.sent < last; {
		if wait := time.Until(s.due(e.sent)); wait > 0 {
			g.ep.await(wait)
		} else {
			e.send(e.conns[e.sent%int64(len(e.conns))], 1)
		}
		if e.flood != nil {
			if err := e.flood.turn(time.Now()); err != nil {
				return err
			}
		}
		if err := g.turn(0); err != nil {
			return err
		}
	}
	return nil
}

// endFlood resets and forgets the connections of a flood, if there is one.
func (e *echoer) endFlood() error {
	if e.flood == nil {
		return nil
	}
	e.g.result.Handshakes = e.flood.answered
	for _, c := range e.flood.conns {
		e.g.reset(c)
	}
	e.g.conns, e.flood = e.g.conns[:e.flood.conns[0].at], nil
	return e.g.sleep(floodRecovery)
}
